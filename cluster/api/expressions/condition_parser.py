"""Parses conditions and filters (pure).

::

    or        := and (OR and)*
    and       := not (AND not)*
    not       := NOT not | primary
    primary   := '(' or ')' | operand | operand comparator operand
               | operand BETWEEN operand AND operand | operand IN '(' operand, … ')' | function '(' operand, … ')'
    operand   := path | :value | size '(' path ')' | '(' operand ')'

An operand and a condition may both begin with a parenthesis, so the parser reads either as a ``Node``. Where only one
of them is valid, ``_as_operand`` or ``_as_condition`` refuses the other.
"""

from dataclasses import dataclass, field

from cluster.api.expressions.conditions import (
    All,
    AnyOf,
    Attribute,
    Between,
    Call,
    Comparison,
    Condition,
    Exists,
    Given,
    In,
    Not,
    Operand,
    Size,
)
from cluster.api.expressions.parser import Parser
from cluster.api.expressions.tokens import TokenKind

COMPARATORS = frozenset({"=", "<>", "<", "<=", ">", ">="})
MAX_CHOICES = 100
_ARGUMENT_COUNTS = {
    "attribute_exists": 1,
    "attribute_not_exists": 1,
    "attribute_type": 2,
    "begins_with": 2,
    "contains": 2,
    "size": 1,
}
_OPERANDS = (Attribute, Given, Size)
type Node = Operand | Condition


@dataclass(slots=True)
class _Group:
    """One level of parentheses that is being parsed.

    ``opened`` is the position of its "(". ``any_of`` has the finished operands of its OR, ``all_of`` those of the
    current AND, and ``negations`` counts the NOTs that still wait for their operand.
    """

    opened: int
    any_of: list[Condition] = field(default_factory=list)
    all_of: list[Condition] = field(default_factory=list)
    negations: int = 0

    def end_and(self, last: Condition) -> Condition:
        """Return the AND that ends with ``last``."""
        parts, self.all_of = self.all_of, []
        return All((*parts, last)) if parts else last

    def end_or(self, last: Condition) -> Condition:
        """Return the whole group, which ends with ``last``."""
        last = self.end_and(last)
        return AnyOf((*self.any_of, last)) if self.any_of else last


class ConditionParser(Parser):
    """Reads one condition."""

    max_nesting = 32
    """Limits only the nesting within an operand. Parentheses around conditions need no recursion and do not count."""

    def __init__(self, kind: str, text: str, *, limited: bool) -> None:
        super().__init__(kind, text, limited=limited)
        self._parentheses: set[tuple[int, int]] = set()
        """The token positions of each closed pair, to detect ``((...))``, which DynamoDB refuses."""

    def parse(self) -> Condition:
        """Parse the whole expression."""
        condition = self._as_condition(self._or())
        self.finish()
        return condition

    def _as_condition(self, node: Node) -> Condition:
        if isinstance(node, Size):
            raise self.wrong("The function is not allowed to be used this way in an expression; function: size")
        if isinstance(node, _OPERANDS):
            raise self.syntax_error()
        return node  # type: ignore[return-value]  # all other nodes are conditions

    def _as_operand(self, node: Node) -> Operand:
        if isinstance(node, _OPERANDS):
            return node
        if isinstance(node, Exists | Call):
            name = node.function if isinstance(node, Call) else "attribute_exists"
            raise self.wrong(f"The function is not allowed to be used this way in an expression; function: {name}")
        raise self.syntax_error()

    def _or(self) -> Node:
        """Parse the rules ``or``, ``and`` and ``not``.

        Open parentheses are kept on an explicit stack: with the 300 operators that DynamoDB allows, recursion could
        overflow Python's stack.
        """
        groups = [_Group(self.position)]
        node = self._next_atom(groups)
        while True:
            group = groups[-1]
            node = self._primary(node)
            while group.negations:
                node = Not(self._as_condition(node))
                group.negations -= 1
            if self.next.word in ("AND", "OR"):
                part = self._as_condition(node)
                if self.take().word == "AND":
                    group.all_of.append(part)
                else:
                    group.any_of.append(group.end_and(part))
                self.count_operator()
                node = self._next_atom(groups)
                continue
            # No AND or OR follows, so this group ends. It becomes the current node of the enclosing group.
            if group.all_of or group.any_of:
                node = group.end_or(self._as_condition(node))
            if len(groups) == 1:
                return node
            self._close(groups.pop().opened)

    def _next_atom(self, groups: list[_Group]) -> Node:
        """Record any NOTs and opening parentheses in ``groups``, and parse the atom after them."""
        while True:
            if self.accept("NOT"):
                self.count_operator()
                groups[-1].negations += 1
            elif self.accept("("):
                groups.append(_Group(self.position - 1))
            else:
                return self._atom()

    def _primary(self, node: Node) -> Node:
        """Parse the comparison, BETWEEN or IN that begins with ``node``. If there is none, return ``node``."""
        if not isinstance(node, _OPERANDS) and self.next.word not in COMPARATORS:
            return node
        word = self.next.word
        if word in COMPARATORS:
            self.take()
            self.count_operator()
            return Comparison(word, self._as_operand(node), self._as_operand(self._atom()))
        if self.accept("BETWEEN"):
            self.count_operator()
            lower = self._as_operand(self._atom())
            self.expect("AND")
            return Between(self._as_operand(node), lower, self._as_operand(self._atom()))
        if self.accept("IN"):
            self.count_operator()
            return In(self._as_operand(node), self._choices())
        return node

    def _choices(self) -> tuple[Operand, ...]:
        self.expect("(")
        choices = [self._as_operand(self._atom())]
        while self.accept(","):
            choices.append(self._as_operand(self._atom()))
        self.expect(")")
        if self.limited and len(choices) > MAX_CHOICES:
            raise self.wrong(f"Too many operands for operator IN; maximum allowed: {MAX_CHOICES}")
        return tuple(choices)

    def _atom(self) -> Node:
        """Parse a ``:value``, a function call, a path, or anything in parentheses."""
        if self.next.word == "(":
            return self._parenthesised()
        value = self.value_reference()
        if value is not None:
            return Given(value)
        if self.next.kind is TokenKind.NAME and self.following.text == "(":
            return self._function()
        return Attribute(self.path())

    def _parenthesised(self) -> Node:
        opened = self.position
        self.expect("(")
        self.deeper()
        node = self._or()
        self.shallower()
        self._close(opened)
        return node

    def _close(self, opened: int) -> None:
        """Read the ")" that matches the "(" at token position ``opened``, and refuse ``((...))``."""
        closed = self.position
        self.expect(")")
        if (opened + 1, closed - 1) in self._parentheses:
            raise self.wrong("The expression has redundant parentheses;")
        self._parentheses.add((opened, closed))

    def _function(self) -> Node:
        name = self.take().text
        self.expect("(")
        self.deeper()
        arguments = [self._as_operand(self._atom())]
        while self.accept(","):
            arguments.append(self._as_operand(self._atom()))
        self.shallower()
        self.expect(")")
        self.count_operator()
        if name not in _ARGUMENT_COUNTS:
            raise self.wrong(f"Invalid function name; function: {name}")
        if len(arguments) != _ARGUMENT_COUNTS[name]:
            raise self.wrong(
                "Incorrect number of operands for operator or function; "
                f"operator or function: {name}, number of operands: {len(arguments)}"
            )
        return self._function_node(name, arguments)

    def _function_node(self, name: str, arguments: list[Operand]) -> Node:
        first = arguments[0]
        if name in ("attribute_exists", "attribute_not_exists"):
            if not isinstance(first, Attribute):
                raise self.wrong(f"Operator or function requires a document path; operator or function: {name}")
            return Exists(first.path, wanted=name == "attribute_exists")
        if name == "size":
            if isinstance(first, Size):
                raise self.wrong("The function is not allowed to be used this way in an expression; function: size")
            return Size(first)  # type: ignore[arg-type]  # only Attribute and Given remain
        return Call(name, first, arguments[1])
