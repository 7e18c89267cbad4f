# The manual of the static site. tools/build_manual.py adds the pages and the navigation.
site_name: Grapevine
# Addresses end in .html, so that a server needs no rule for folders.
use_directory_urls: false
theme:
  name: material
  # The default fonts would come from another host.
  font: false
  logo: icon.svg
  favicon: icon.svg
  # One column of links less leaves room for wide tables.
  features: [toc.integrate]
  palette:
    primary: white
    accent: deep purple
extra_css: [manual.css]
plugins:
  - search:
      # Also find the parts of routes, addresses and dotted keys.
      separator: '[^\w]+'
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      # The anchors that the same pages have in a repository's viewer.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
