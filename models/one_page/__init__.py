"""The algorithms of the four papers, each on one page. Copy one, and change it."""
