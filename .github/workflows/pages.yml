name: Pages

# Publishes the site, with the playground. It is started by hand, because it fails until the repository's settings name
# GitHub Actions as the source of its Pages.
on:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: pages

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - run: python -m pip install -c .ci/constraints.txt -e '.[docs]'
      - name: Build the playground, which the next step would leave out if a download failed
        run: python docs/playground/build.py --no-serve
      - run: python docs/build_site.py
      - uses: actions/upload-pages-artifact@v5
        with:
          path: build/site/html

  deploy:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5
