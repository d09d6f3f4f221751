site_name: precede
site_description: A model checker and prover for causal message ordering
use_directory_urls: false # so that the pages also open from disk
strict: true
theme:
  name: material
  font: false # fonts would be loaded from another host
  icon:
    logo: material/ray-start-arrow
  features: [content.code.copy, content.tabs.link, navigation.footer, navigation.tabs, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: { icon: material/weather-night, name: Switch to dark mode }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: { icon: material/weather-sunny, name: Switch to light mode }
plugins:
  - search: { separator: '(?:[\s,.:;=()"/\[\]]|--)+' } # a flag such as --partial-sends is one word
markdown_extensions:
  - toc: { permalink: true }
  - pymdownx.highlight
  - pymdownx.superfences
  - pymdownx.snippets: { check_paths: true, base_path: [!relative $config_dir] }
  - pymdownx.tabbed: { alternate_style: true }
extra_css: [site.css]
extra_javascript: [site.js]
hooks: [docs/site_hooks.py, docs/playground/hook.py]
exclude_docs: |
  site_hooks.py
  reference_pages.py
  __pycache__/
not_in_nav: |
  *.py.md
  repository/
validation:
  omitted_files: warn
  unrecognized_links: warn
# The navigation is the table of contents in docs/index.md.
