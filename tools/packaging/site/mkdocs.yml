site_name: Troupe
docs_dir: ../../../framework/docs
site_dir: ../../../build/site
use_directory_urls: false  # so that it can be read from a disk
theme: {name: readthedocs, highlightjs: false}
extra_css: [site.css]
hooks: [hooks.py]
markdown_extensions:
  - codehilite: {noclasses: true, guess_lang: false}
  - toc: {permalink: true}
nav:
  - index.md
  - tutorial.md
  - Guides:
      - writing-services.md
      - virtual-actors.md
      - http.md
      - testing.md
      - traffic.md
      - installing.md
      - deploying.md
      - upgrading.md
      - security.md
      - tuning.md
      - overload.md
      - troubleshooting.md
  - Reference:
      - command.md
      - cluster-file.md
      - options.md
      - API: reference/annotated.html
      - wire-format.md
      - glossary.md
      - changelog.md
  - Background:
      - comparison.md
      - measured.md
      - architecture.md
      - life-of-a-call.md
      - life-of-a-gossip-round.md
      - decisions/README.md
