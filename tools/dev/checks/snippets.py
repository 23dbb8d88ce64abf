"""Checks that every code block in the documentation is tested.

A block must be one of these:

- an excerpt of a source file, after <!-- from: PATH -->. Whitespace may differ, and a line with only `// ...` or
  `# ...` stands for omitted text;
- a file that a later command of the page uses, after <!-- file: NAME -->;
- commands (`sh` or `console`). The documentation tests run them, unless <!-- tested by: PATH --> names another test;
- `text`: a diagram, a formula or sample output.
"""

import re
import sys

import code_blocks
import source_tree

ELISION = re.compile(r"^\s*(?://|#) \.\.\.$", re.MULTILINE)


def first_missing_part(excerpt, source):
    """Returns the first part of the excerpt that the source lacks, or None if it has all parts in order."""
    source, position = "".join(source.split()), 0
    for part in ELISION.split(excerpt):
        wanted = "".join(part.split())
        position = source.find(wanted, position)
        if position < 0:
            return part.strip()
        position += len(wanted)
    return None


def problem_of(block, page_blocks, tree):
    if block.directive in ("from", "tested by") and block.path not in tree.all_paths:
        return f"{block.path} does not exist; correct the path"
    if block.directive == "from":
        missing = first_missing_part(block.text, tree.read(block.path))
        if missing:
            return f"the part that starts with '{missing.splitlines()[0]}' differs from {block.path}; copy it again"
    elif block.directive == "file":
        if not any(other.is_run and other.line > block.line for other in page_blocks):
            return f"no command follows the file {block.path}; add one that uses it"
    elif block.language not in (*code_blocks.SHELL_LANGUAGES, "text"):
        return "this block is not tested; put <!-- from: PATH --> before it, or mark it as sh, console or text"
    return None


def main():
    tree = source_tree.source_tree(source_tree.arguments(__doc__, files=False).parse_args().root)
    found = source_tree.findings("snippets")
    pages = [path for path in tree.paths if path.endswith(".md")]
    for page in pages:
        blocks = code_blocks.read_blocks(tree.read(page))
        for block in blocks:
            if problem := problem_of(block, blocks, tree):
                found.add(page, block.line, problem)
    sys.exit(found.end(len(pages), "page"))


if __name__ == "__main__":
    main()
