"""Checks that the files and identifiers mentioned in comments and documents exist.

- A link in a document must point to an existing file and heading. A path in a comment or document must match a file or
  directory, either completely or by its trailing components (`balancing/score.hpp`, `score.hpp`).
- An identifier in backticks, or any word with underscores, must occur in the code: C++, schemas, CMake, scripts or
  scenarios. String literals count, because they name options and counters; comments do not. In `a::name`, the first
  part must be a namespace or a type.

Names from the standard library and from dependencies such as CAF and KJ are not checked.
Further exceptions are listed, with reasons, in tools/dev/checks/names_exceptions.txt.
"""

import fnmatch
import os
import re
import sys

import source_tree

EXCEPTIONS = "tools/dev/checks/names_exceptions.txt"
SKIPPED_FILES = {EXCEPTIONS, "LICENSE"}
EXTERNAL_SCOPES = {"std", "caf", "kj", "capnp", "doctest", "Catch", "CLI", "toml", "spdlog", "fmt", "nlohmann", "tsl"}
EXTERNAL_SCOPES |= {"CAF", "CapnProto", "OpenSSL", "xxHash", "CLI11", "tomlplusplus"}  # CMake targets
EXTERNAL_SCOPES |= {"nlohmann_json", "libbacktrace"}

EXTENSIONS = "hpp|cpp|def|capnp|md|sh|bash|toml|cmake|txt|py|in"
PATH = re.compile(rf"(?<![\w/.<>${{@*-])(?:\./)?((?:[\w.*-]+/)*[\w*-]+\.(?:{EXTENSIONS})|"
                  r"(?:framework|tools|tests|examples|idl)/[\w.*/-]*[\w*])(?![\w/>(-])")
PLACEHOLDER = re.compile(r"(^|/)(?!README|LICENSE)[A-Z]+[./]")  # commands/NAME.cpp
LINK = re.compile(r"\]\(([^)\s]+)\)")
FENCED_BLOCK = re.compile(r"^```.*?^```", re.DOTALL | re.MULTILINE)
SPAN = re.compile(r"(`+)([^`]+?)\1")
QUALIFIED = re.compile(r"(?<![\w:.])([A-Za-z_]\w*(?:::~?[A-Za-z_]\w*)+)")
WORD = re.compile(r"(?<![\w:.$%/<-])([a-z][a-z0-9]*(?:_[a-z0-9]+)+_?)(?![\w:/-]|\.\w|<)")
# Matches words that are not real identifiers: variables of a formula, such as w_i, and patterns, such as add_NAME.
NOT_AN_IDENTIFIER = re.compile(r"\w+_([a-z]|\d+)|\w*NAME\w*(\(\))?")
IDENTIFIER = re.compile(r"~?[A-Za-z_]\w*_?(?:(?:::|\.|->)~?[A-Za-z_]\w*)*(?:\(\))?")
HASH_COMMENT = re.compile(r"(?:^|(?<=\s))#.*$", re.MULTILINE)
DOCSTRING = re.compile(r'"""(.*?)"""', re.DOTALL)


def kind_of(path):
    """Returns a file's comment syntax: "prose", "slashes", "hash", "code" (no comments), or None to skip the file."""
    if path.endswith(".md"):
        return "prose"
    if path.endswith((".hpp", ".cpp", ".def")):
        return "slashes"
    if path.endswith((".capnp", ".cmake", ".sh", ".bash", ".toml", ".py", "CMakeLists.txt", ".clang-tidy",
                      ".clang-format")):
        return "hash"
    if path.endswith((".json", ".in", ".txt")):
        return "code"
    return "hash" if "." not in os.path.basename(path) else None


def blank(text):
    return re.sub(r"[^\n]", " ", text)


def comments_and_code(path, text):
    """Returns two copies of `text`: one with only the comments, and one with only the code. The rest is blanked."""
    kind = kind_of(path)
    if kind == "prose":
        return text, ""
    if kind == "slashes":
        code = source_tree.without_comments(text, keep_literals=True)
        comments = "".join(char if char != code_char or char == "\n" else " " for char, code_char in zip(text, code))
        return comments, code
    if kind == "hash":
        comments = [blank(text)]
        code = text

        def extract_comment(match):
            start, end = match.span()
            comments[0] = comments[0][:start] + match.group() + comments[0][end:]
            return blank(match.group())

        if path.endswith(".py"):
            code = DOCSTRING.sub(extract_comment, code)
        code = HASH_COMMENT.sub(extract_comment, code)
        return comments[0], code
    return "", text if kind else ""


class known_names:
    """An index of the words, scopes and paths that exist in the tree."""

    def __init__(self, tree):
        self.tree = tree
        self.comments, self.words, self.scopes, self.paths = {}, set(), set(EXTERNAL_SCOPES), set()
        for path in tree.all_paths:
            parts = path.split("/")
            for last in range(1, len(parts) + 1):
                self.paths |= {"/".join(parts[first:last]) for first in range(last)}
            self.words |= {word for part in parts for word in re.findall(r"\w+", part)}
        for path in tree.paths:
            if path in SKIPPED_FILES or kind_of(path) is None:
                continue
            self.comments[path], code = comments_and_code(path, tree.read(path))
            self.words |= set(re.findall(r"\w+", code))
            self.scopes |= set(re.findall(r"\b(?:namespace|class|struct|union|enum|using|concept|interface)\s+"
                                          r"(?:class\s+|\[\[\w+\]\]\s+)?(?:\w+::)*(\w+)", code))
            self.scopes |= set(re.findall(r"\bnamespace\s+(\w+)::", code))
            self.scopes |= set(re.findall(r'\bnamespace\("(\w+)', code))  # Cap'n Proto schemas
        self.exceptions = read_exceptions(tree)
        self.unchecked_directories = tuple(name for name in self.exceptions if name.endswith("/"))

    def has_path(self, path):
        path = path.rstrip("/.")
        if path.startswith("build/") or self.is_excepted(path) or PLACEHOLDER.search(path):
            return True
        generated = re.fullmatch(r"(.*)\.(?:troupe\.[ch]pp|capnp\.h|capnp\.c\+\+)", path)
        if generated:
            path = generated.group(1) + ".capnp"
        if "*" in path:
            return any(fnmatch.fnmatch(known_path, path) for known_path in self.paths)
        return path in self.paths

    def is_excepted(self, name):
        for pattern in self.exceptions:
            if fnmatch.fnmatch(name, pattern):
                self.exceptions[pattern] = True
                return True
        return False

    def identifier_problem(self, name):
        """Returns a message that explains which part of `name` does not exist, or an empty string if all parts do."""
        parts = re.split(r"::|\.|->", name.rstrip("()").replace("~", ""))
        if parts[0] in EXTERNAL_SCOPES or NOT_AN_IDENTIFIER.fullmatch(name) or self.is_excepted(name):
            return ""
        if "::" in name:
            unknown = [part for part in parts[:-1] if part not in self.scopes]
            if unknown:
                return f"unknown namespace or type {unknown[0]}"
        unknown = [part for part in parts if part not in self.words and not self.is_excepted(part)]
        return f"{unknown[0]} does not occur in the code" if unknown else ""


def read_exceptions(tree):
    if EXCEPTIONS not in tree.paths:
        return {}
    rows = [line.split("|")[0].strip() for line in tree.read(EXCEPTIONS).splitlines()]
    return {row: False for row in rows if row and not row.startswith("#")}


def heading_anchors(markdown):
    """Returns the anchors that GitHub generates for the headings of a page."""
    headings = re.findall(r"^#+ (.*)$", FENCED_BLOCK.sub("", markdown), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def is_broken_link(page, link, names):
    if "://" in link or link.startswith("mailto:"):
        return False
    target, _, anchor = link.partition("#")
    resolved = os.path.normpath(os.path.join(os.path.dirname(page), target)) if target else page
    if resolved not in names.paths:
        return True
    return bool(anchor) and resolved.endswith(".md") and anchor not in heading_anchors(names.tree.read(resolved))


def check_file(path, text, names, findings):
    def line_of(offset):
        return text.count("\n", 0, offset) + 1

    seen = set()

    def report(offset, name, problem):
        if (line_of(offset), name) not in seen:
            seen.add((line_of(offset), name))
            findings.add(path, line_of(offset), f"{problem}; correct or remove the reference")

    def check_identifier(offset, name):
        if path.startswith(names.unchecked_directories):
            return
        problem = names.identifier_problem(name)
        if problem:
            report(offset, name, f"`{name}`: {problem}")

    document = path.endswith(".md")
    if document:
        text = FENCED_BLOCK.sub(lambda block: blank(block.group()), text)
        for link in LINK.finditer(text):
            if is_broken_link(path, link.group(1), names):
                report(link.start(), link.group(1), f"broken link to {link.group(1)}")
        text = LINK.sub(lambda link: blank(link.group()), text)
    for match in PATH.finditer(text):
        if not names.has_path(match.group(1)):
            report(match.start(), match.group(1), f"{match.group(1)}: no such file")
    for span in SPAN.finditer(text):
        content = span.group(2).strip()
        if IDENTIFIER.fullmatch(content) and not PATH.fullmatch(content):
            check_identifier(span.start(), content)
    for name in QUALIFIED.finditer(text):
        check_identifier(name.start(), name.group(1))
    for word in WORD.finditer(text):
        check_identifier(word.start(), word.group(1))


def main():
    options = source_tree.arguments(__doc__).parse_args()
    tree = source_tree.source_tree(options.root)
    names = known_names(tree)
    findings = source_tree.findings("names")
    files = source_tree.select_files(tree, options, list(names.comments))
    for path in files:
        check_file(path, names.comments[path], names, findings)
    if len(files) == len(names.comments):
        for name, needed in names.exceptions.items():
            if not needed and name not in names.unchecked_directories:
                findings.add(EXCEPTIONS, None, f"the exception for {name} is unused; remove it")
    sys.exit(findings.end(len(files), "file"))


if __name__ == "__main__":
    main()
