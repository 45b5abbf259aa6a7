"""Prepare a configuration's text for validation: read its included files and fill in its variables (shell).

A variable that is unset, and that this process does not need, is replaced by a dummy value, its *stand-in*. If
validation rejects the first, which is the text `${NAME}` itself, the next is tried: a word, a number, a URL and so on.
"""

import os
from collections import Counter
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from fivenines.config.doubts import mistakes
from fivenines.config.includes import Includes
from fivenines.config.origin import Origin, Purpose
from fivenines.config.variable_names import with_check_names
from fivenines.config.variable_needs import is_needed, probed_elsewhere, stand_ins
from fivenines_core.io.default_paths import DEFAULT_STATE_DIR
from fivenines_core.io.schema_shape import SchemaShape
from fivenines_core.io.validation_errors import locate
from fivenines_core.io.variable_secrets import secrets_of
from fivenines_core.io.variables import Use, fill_variables
from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.io.yaml_values import expand_home, values_of
from fivenines_core.model.input_kinds import LIST_MARKS
from fivenines_core.model.masking import Secret, register_secrets, without_secrets


class MergedFiles:
    """The merged files of one configuration. Raises ``FileError`` if one cannot be parsed.

    ``tree`` has the variables filled in, and ``written`` has not. ``problems`` lists the errors that make
    validation pointless, such as a needed variable that is unset.
    """

    def __init__(self, text: str, name: str, purpose: Purpose, shape: SchemaShape) -> None:
        self._shape = shape
        self._environ = dict(os.environ)
        self._includes = Includes(self._environ)
        self.written = self._includes.parse(text, Path(name))
        _keep_lines_of_lists(self.written, shape)
        if purpose.saved_variables is not None:
            self._environ = {**purpose.saved_variables(self._state_dir()), **self._environ}
        # The number of stand-ins that each setting has rejected, which is also the index of the next one to try.
        self._rejected_stand_ins: Counter[KeyPath] = Counter()
        # ``_variables`` lists each use of a variable in the files, as either ``filled`` or ``unset``.
        self.tree, self._variables = fill_variables(self.written, shape, self._environ)
        self._secrets = self._find_secrets()
        register_secrets(self._secrets)  # for masking, before any message can quote them
        self._zone = purpose.zone
        self.problems = [*map(_unset_message, self._unset_but_needed(purpose)), *mistakes(self.tree, shape)]

    def _find_secrets(self) -> tuple[Secret, ...]:
        if not self._variables.filled:
            return ()
        # This takes the whole text of each setting: in a URL, a variable may fill the host or the password.
        texts = {path: leaf.text() for path, leaf in self.tree.leaves()}
        return tuple(secret for use in self._variables.filled for secret in secrets_of(use, texts[use.path]))

    def _unset_but_needed(self, purpose: Purpose) -> list[Use]:
        """Leave out the variables of checks that run only at other locations, and of sections that are not used."""
        if not self._variables.unset:
            return []
        elsewhere = probed_elsewhere(self.tree, purpose.zone)
        needed = [use for use in self._variables.unset if is_needed(use, purpose.needs, elsewhere)]
        return [use for use in needed if not any(_is_within(use, path) for path in purpose.unused)]

    def _state_dir(self) -> Path:
        node = self.written.get("state_dir")
        if node is None or not isinstance(node.value, str):
            return DEFAULT_STATE_DIR
        return Path(expand_home(fill_variables(node, SchemaShape(), self._environ)[0].text()))

    def values(self) -> dict[str, Any]:
        """Return the settings as JSON values."""
        return with_check_names(values_of(self.tree, self._shape), self.written)

    def try_other_stand_ins(self, locations: Iterable[KeyPath]) -> bool:
        """Replace the stand-ins that may have caused validation errors at the key paths ``locations``.

        Return False if that cannot help. ``problems`` then names the variables that have run out of stand-ins, if any.
        """
        suspects = [use for location in locations for use in self._unset_near(locate(location, self.tree)[0])]
        self._rejected_stand_ins.update({use.path for use in suspects})
        exhausted = [use for use in suspects if self._rejected_stand_ins[use.path] >= len(list(stand_ins(use.name)))]
        if exhausted or not suspects:
            self.problems = list(dict.fromkeys(map(_unset_message, exhausted)))
            return False
        self.tree, _ = fill_variables(self.written, self._shape, self._environ, self._stand_in)
        return True

    def _unset_near(self, path: KeyPath) -> list[Use]:
        """Return the unset variables whose stand-ins may have caused an error at ``path``.

        They are those within ``path``, or else those in a ``url`` beside it: the URL decides the kind of a check, and
        thus which other keys are valid.
        """
        if within := [use for use in self._variables.unset if _is_within(use, path)]:
            return within
        url_beside = (*path[:-1], "url")
        return [use for use in self._variables.unset if use.path == url_beside]

    def _stand_in(self, use: Use) -> str:
        return list(stand_ins(use.name))[self._rejected_stand_ins[use.path]]

    def origin(self, warnings: Iterable[str]) -> Origin:
        """Return the description of this source, with more ``warnings``."""
        all_warnings = (*self._includes.warnings, *self._variables.warnings, *warnings)
        return Origin(
            tree=self.tree,
            included=tuple(self._includes.files),
            variables={use.name: self._environ[use.name] for use in self._variables.filled},
            secrets=self._secrets,
            file_warnings=tuple(dict.fromkeys(map(without_secrets, all_warnings))),
            unset=tuple(
                use.message(f"{use.name} is not set here, so this is not checked") for use in self._variables.unset
            ),
            zone=self._zone,
            unset_names={use.path: use.name for use in self._variables.unset},
        )


def _is_within(use: Use, path: KeyPath) -> bool:
    return use.path[: len(path)] == path


def _keep_lines_of_lists(tree: Node, shape: SchemaShape) -> None:
    """Put the line breaks back into each list that is written as lines without dashes."""
    for path, leaf in tree.leaves():
        # YAML joins the lines of an unquoted value with blanks; ``unfolded`` is that value with its line breaks.
        # ``LIST_MARKS`` are the schema's marks for settings that take a list.
        if leaf.unfolded and shape.at(path).marks & LIST_MARKS:
            leaf.value = leaf.unfolded


def _unset_message(use: Use) -> str:
    name = use.name
    return use.message(
        f"the variable {name} is not set; set it before fivenines starts, or write ${{{name}:-DEFAULT}}, "
        f"or $${{{name}}} for the text itself"
    )
