"""Reads the fenced code blocks of a Markdown page, with the HTML comments that declare how each one is tested.

CONTRIBUTING.md describes the comments. `tools/dev/check snippets` enforces them, and
tests/end_to_end/documentation/run_page.py runs the commands.
"""

import dataclasses
import re
import textwrap

SHELL_LANGUAGES = ("sh", "console")

_BLOCK_OR_SETUP = re.compile(
    r"^ *<!-- setup: (?P<setup>[^\n]*) -->$|"
    r"^(?: *<!-- (?P<directive>from|file|tested by): (?P<path>\S+) -->\n)?"
    r" *```(?P<language>\S*)\n(?P<text>.*?)^ *```$", re.MULTILINE | re.DOTALL)


@dataclasses.dataclass
class CodeBlock:
    line: int
    language: str
    text: str
    directive: str = None  # "from", "file" or "tested by"
    path: str = None  # the directive's argument

    @property
    def is_run(self):
        return self.language in SHELL_LANGUAGES and self.directive is None


def read_blocks(markdown):
    """Returns the blocks in order. A setup comment is returned as an `sh` block."""
    blocks = []
    for match in _BLOCK_OR_SETUP.finditer(markdown):
        line = markdown.count("\n", 0, match.start()) + 1
        if match["setup"]:
            blocks.append(CodeBlock(line, "sh", match["setup"] + "\n"))
        else:
            blocks.append(CodeBlock(line, match["language"], textwrap.dedent(match["text"]), match["directive"],
                                    match["path"]))
    return blocks
