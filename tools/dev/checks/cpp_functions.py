"""Finds the functions in a C++ file and measures their lengths.

This is a heuristic parser. It matches brackets to get from one declaration to the next, and skips function bodies.
"""

import re

import source_tree

_TOKEN = re.compile(r"[A-Za-z_]\w*|\d[\w.']*|::|->|\[\[|\]\]|[^\s\w]")
_OPEN = {"(": ")", "{": "}", "[": "]", "[[": "]]"}
# Tokens that may follow a function's parameter list. Any other token means that the parentheses were a macro call.
_AFTER_PARAMETERS = {"const", "volatile", "noexcept", "override", "final", "&", "->", "=", ";", "{", ":", "requires",
                     "try", "[["}
# Keywords whose parentheses can precede the declared name.
_PARENTHESIZED_SPECIFIERS = {"alignas", "decltype", "explicit", "noexcept", "requires"}


class function:
    """`qualifier` is the class that a definition outside its class names, and is otherwise empty."""

    def __init__(self, name, qualifier, line, lines):
        self.name, self.qualifier, self.line, self.lines = name, qualifier, line, lines


def _blank_directives(text):
    """Replaces preprocessor directives, including their continuation lines, with spaces."""
    return re.sub(r"^[ \t]*#(?:[^\n\\]|\\.|\\\n)*", lambda match: re.sub(r"[^\n]", " ", match.group()), text,
                  flags=re.MULTILINE)


class _parser:
    def __init__(self, text):
        self.text = text
        code = _blank_directives(source_tree.without_comments(text))
        self.tokens, self.offsets, self.lines = [], [], []
        line, position = 1, 0
        for match in _TOKEN.finditer(code):
            line += code.count("\n", position, match.start())
            position = match.start()
            self.tokens.append(match.group())
            self.offsets.append(match.start())
            self.lines.append(line)
        self.tokens += [""] * 4
        self.lines += [line] * 4
        self.functions = []

    def skip_group(self, i):
        """Returns the index after the bracket that closes the one at `i`."""
        open_, close, depth = self.tokens[i], _OPEN[self.tokens[i]], 0
        while self.tokens[i]:
            depth += (self.tokens[i] == open_) - (self.tokens[i] == close)
            i += 1
            if depth == 0:
                break
        return i

    def skip_angles(self, i):
        """Returns the index after the `>` that closes the `<` at `i`."""
        depth = 0
        while self.tokens[i]:
            if self.tokens[i] in _OPEN:
                i = self.skip_group(i)
                continue
            depth += (self.tokens[i] == "<") - (self.tokens[i] == ">")
            i += 1
            if depth == 0:
                break
        return i

    def skip_declaration(self, i):
        """Returns the index after the `;` that ends the declaration."""
        while self.tokens[i] not in (";", "}", ""):
            i = self.skip_group(i) if self.tokens[i] in _OPEN else i + 1
        return i if self.tokens[i] == "}" else i + 1

    def parse_scope(self, i, prefix):
        """Reads the declarations of a namespace or a class, and returns the index after its closing bracket."""
        while self.tokens[i] and self.tokens[i] != "}":
            if self.tokens[i] in ("public", "private", "protected") and self.tokens[i + 1] == ":":
                i += 2
            else:
                i = self.parse_declaration(i, prefix)
        return i + 1 if self.tokens[i] else i

    def parse_declaration(self, i, prefix):
        first, token = i, self.tokens[i]
        if token == "template" and self.tokens[i + 1] == "<":
            i = self.skip_angles(i + 1)
            token = self.tokens[i]
        if token in (";", ")", "]", "]]"):
            return i + 1
        if token == "{":
            return self.skip_group(i)
        if token == "extern" and self.tokens[i + 1] == "{":
            return self.parse_scope(i + 2, prefix)
        if token in ("namespace", "inline") and "namespace" in self.tokens[i:i + 2]:
            while self.tokens[i] not in ("{", ";", ""):
                i += 1
            return self.parse_scope(i + 1, prefix) if self.tokens[i] == "{" else i + 1
        if token in ("using", "typedef", "static_assert", "concept", "template"):
            return self.skip_declaration(i)
        if token == "friend":
            return self.parse_member(first, i, prefix)
        if token in ("class", "struct", "union", "enum"):
            body = self.find_type_body(i)
            if body is not None:
                return self.parse_type(i, body, prefix)
        return self.parse_member(first, i, prefix)

    def find_type_body(self, i):
        """Returns the index of the `{` or `;` of the type declared at `i`, or None if no type is declared there."""
        i += 1
        while True:
            token = self.tokens[i]
            if token in ("{", ";"):
                return i
            if token == ":":
                while self.tokens[i] not in ("{", ";", ""):
                    i = self.skip_angles(i) if self.tokens[i] == "<" else i + 1
                return i
            if token in ("[[", "("):
                i = self.skip_group(i)
            elif token == "<":
                i = self.skip_angles(i)
            elif re.match(r"\w|::", token) and (
                    token in ("class", "final", "::", "alignas") or
                    self.tokens[i - 1] in ("class", "struct", "union", "enum", "::", "]]", ")")):
                i += 1
            else:
                return None

    def parse_type(self, i, body, prefix):
        if self.tokens[body] == ";":
            return body + 1
        if self.tokens[i] == "enum":
            end = self.skip_group(body)
        else:
            names = [token for token in self.tokens[i + 1:body] if re.match(r"[A-Za-z_]", token)]
            name = prefix + self.name_of_type(i, body) if names else prefix + "(unnamed)"
            end = self.parse_scope(body + 1, name + "::")
        return self.skip_declaration(end)

    def name_of_type(self, i, body):
        name = ""
        i += 1
        while i < body and self.tokens[i] not in (":", "final"):
            if self.tokens[i] in ("[[", "("):
                i = self.skip_group(i)
                continue
            if self.tokens[i] == "<":
                break
            if self.tokens[i] not in ("class", "alignas"):
                name += self.tokens[i]
            i += 1
        return name

    def parse_member(self, first, i, prefix):
        """Parses a function or a variable. The first bracket or punctuator after the name distinguishes them."""
        begin = i
        while self.tokens[i]:
            token, previous = self.tokens[i], self.tokens[i - 1] if i > begin else ""
            if token == "operator":
                while self.tokens[i] != "(":
                    i += 1
                i += 2 * (self.tokens[i + 1] == ")" and self.tokens[i + 2] == "(")
                return self.parse_function(first, i, "operator", prefix)
            if token == "<" and re.match(r"\w", previous):
                i = self.skip_angles(i)
            elif token == "[[" or (token == "(" and previous in _PARENTHESIZED_SPECIFIERS):
                i = self.skip_group(i)
            elif token == "(" and self.tokens[i + 1] != "*":
                return self.parse_function(first, i, self.name_before(i, begin), prefix)
            elif token in ("=", "{", ";", ":", ",", "[", "("):
                return self.skip_declaration(i)
            elif token == "}":
                return i
            else:
                i += 1
        return i

    def name_before(self, i, begin):
        name = ""
        while i > begin and (re.match(r"\w|::|~", self.tokens[i - 1])):
            if name and re.match(r"\w", name) and re.match(r"\w", self.tokens[i - 1]):
                break
            name = self.tokens[i - 1] + name
            i -= 1
        return name

    def parse_function(self, first, i, name, prefix):
        after_parameters = self.skip_group(i)
        if name == "TEST_SUITE" and self.tokens[after_parameters] == "{":
            return self.parse_scope(after_parameters + 1, prefix)
        qualifier = name.rpartition("::")[0]
        if name == "TEST_CASE":
            name = " ".join(self.text[self.offsets[i] + 1:self.offsets[after_parameters - 1]].split()).strip('"')
        i = after_parameters
        if self.tokens[i] not in _AFTER_PARAMETERS:
            return i
        while self.tokens[i] not in ("{", ";", "=", ":", ""):
            i = self.skip_group(i) if self.tokens[i] in _OPEN else i + 1
        if self.tokens[i] == ":":
            i = self.skip_initializers(i + 1)
        if self.tokens[i] != "{":
            return self.skip_declaration(i)
        end = self.skip_group(i)
        first_line, last_line = self.lines[first], self.lines[end - 1]
        self.functions.append(function(prefix + name, qualifier, first_line, last_line - first_line + 1))
        return end

    def skip_initializers(self, i):
        while self.tokens[i]:
            while self.tokens[i] not in ("(", "{", ""):
                i = self.skip_angles(i) if self.tokens[i] == "<" else i + 1
            i = self.skip_group(i)
            while self.tokens[i] in (".", "..."):
                i += 1
            if self.tokens[i] != ",":
                return i
            i += 1
        return i


def read(text):
    """Returns the functions defined in `text`."""
    parser = _parser(text)
    i = 0
    while parser.tokens[i]:
        i = parser.parse_scope(i, "")
    return parser.functions
