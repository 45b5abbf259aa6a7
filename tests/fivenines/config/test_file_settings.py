"""Every setting that names a file says so in its type, or a backup would miss it."""

from pathlib import Path
from typing import get_args

from pydantic import BaseModel

from canary.kinds.kind import Kind
from fivenines.config import Config
from fivenines_core.model.settings import File, marks_of


def parts(annotation):
    return [annotation, *(part for argument in get_args(annotation) for part in parts(argument))]


def fields():
    models = [Config, Kind]
    for model in models:
        found = model.__subclasses__() if issubclass(model, Kind) else []
        for name, field in model.model_fields.items():
            types = [part for part in parts(field.annotation) if isinstance(part, type)]
            found += [part for part in types if issubclass(part, BaseModel)]
            yield model, name, Path in types
        models.extend(part for part in set(found) - set(models) if not part.__module__.startswith("test"))


def test_every_path_has_a_file_mark():
    paths = [(model, name) for model, name, is_path in fields() if is_path]
    assert len(paths) > 30
    assert [(model, name) for model, name in paths if marks_of(model)[name].isdisjoint(File)] == []


def test_every_setting_that_is_named_like_a_file_is_a_path():
    assert [
        (model, name) for model, name, is_path in fields() if name.endswith(("_file", "_files")) and not is_path
    ] == []
