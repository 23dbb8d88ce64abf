"""MkDocs hooks that publish the examples, schemas and headers that the documentation links to, as pages under tree/.

This makes the same Markdown links work both in a checkout and on the site.
"""

import os
import re
from pathlib import Path

from mkdocs.structure.files import File

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[3]
DOCS = ROOT / "framework/docs"
LINK = re.compile(r"(?<=\]\()[\w./@-]+(?=[#)])")
API = "api/annotated.html"


def target_of(link, source):
    """Returns the linked file, or None if it does not exist. C++ lambdas in code blocks also look like links."""
    target = (source.parent / link).resolve()
    return target if target.is_file() else None


def page_of(source):
    if source.is_relative_to(DOCS):
        return source.relative_to(DOCS)
    return Path("tree", str(source.relative_to(ROOT)).lstrip(".").removesuffix(".md") + ".md")


def on_files(files, config):
    def add(site_path, source):
        file = File(str(site_path), config.docs_dir, config.site_dir, config.use_directory_urls)
        file.abs_src_path = str(source)
        files.append(file)

    add("site.css", HERE / "site.css")
    add(API, os.devnull)  # A placeholder for the navigation. Doxygen writes the real page later.
    sources = sorted(DOCS.rglob("*.md"))
    for source in sources:  # The list grows during the loop, so links are followed transitively.
        for link in LINK.findall(source.read_text()) if source.suffix == ".md" else []:
            target = target_of(link, source)
            if target and target not in sources:
                sources.append(target)
                add(page_of(target), target)
    return files


def on_page_read_source(page, config):
    source = Path(page.file.abs_src_path)
    if source.suffix != ".md":
        return f"# {source.relative_to(ROOT)}\n\n````{source.suffix[1:].replace('hpp', 'cpp')}\n{source.read_text()}````\n"

    def rewrite_link(link):
        target = target_of(link.group(), source)
        return os.path.relpath(page_of(target), page_of(source).parent) if target else link.group()

    return LINK.sub(rewrite_link, source.read_text())
