"""Values in both directions, and the errors for values that do not fit."""

import copy
import dataclasses
import os
import pickle
import pydoc
import re

import pytest

import random_schema
import troupe
from conftest import run_script, wait_until


@pytest.mark.parametrize("index", range(random_schema.STRUCT_COUNT))
def test_python_and_generated_cpp_agree(cluster, index):
    print("seed", os.environ["TROUPE_SEED"])
    expected = [value for _, value in random_schema.RandomSchema(int(os.environ["TROUPE_SEED"])).cases[index]]
    service = cluster.service("test.Random")
    received = getattr(service, f"get{index}")().values
    assert [dataclasses.asdict(value) for value in received] == expected
    check = getattr(service, f"check{index}")
    for position, value in enumerate(expected):
        assert check(index=position, value=value).is_equal
        assert check(index=position, value=received[position]).is_equal
        assert check(index=0, value=value).is_equal == (value == expected[0])


def test_unset_fields_have_their_defaults(shelf):
    item = shelf.echo().item
    assert dataclasses.asdict(item) == dict(
        name="", unit_price=100, condition=0, note=None, tags=[], stock={}, from_=None, code="", weight=0, photo=b"",
        pickup=True, address=None, locker=None)
    assert item == shelf.types.Item()
    assert item.condition is shelf.types.Condition.NEW


def test_a_struct_is_an_ordinary_dataclass(shelf):
    item = shelf.types.Item(name="pen", address="home", condition=shelf.types.Condition.LIKE_NEW, code="1234")
    assert item.pickup is None
    assert shelf.copy(item) == shelf.copy(name="pen", address="home", condition="LIKE_NEW", code="1234") == item
    assert dataclasses.replace(item, name="ink").name == "ink"
    assert pickle.loads(pickle.dumps(item)) == copy.deepcopy(item) == item
    assert "1234" not in repr(item) and "address='home'" in repr(item)
    assert run_script("import pickle, sys; print(pickle.loads(bytes.fromhex(sys.argv[1])).condition.name)",
                      pickle.dumps(item).hex()) == "LIKE_NEW"
    with pytest.raises(AttributeError):
        item.nmae = "pen"
    with pytest.raises(TypeError, match="did you mean 'name'"):
        shelf.types.Item(nmae="pen")


def test_unusual_values_survive(shelf):
    item = shelf.copy(name="a\0\udcff", condition=7, tags=(tag for tag in "ab"), photo=memoryview(b"abcd")[::2], note="")
    assert (item.name, item.condition, item.tags, item.photo, item.note) == ("a\0\udcff", 7, ["a", "b"], b"ac", "")


@pytest.mark.parametrize("item, error, message", [
    ({"unitPrice": 1}, TypeError, "unknown field 'unitPrice' in item; did you mean 'unit_price'?"),
    ({"name": None}, TypeError, "item.name must be a str, not None"),
    ({"name": b"pen"}, TypeError, "item.name must be a str, not bytes"),
    ({"name": "\ud800"}, ValueError, "item.name has an unpaired surrogate"),
    ({"photo": "pen"}, TypeError, "item.photo must be bytes, not str"),
    ({"unit_price": 1.0}, TypeError, "item.unit_price must be an int, not float"),
    ({"unit_price": True}, TypeError, "item.unit_price must be an int, not bool"),
    ({"unit_price": -1}, ValueError, "item.unit_price must be from 0 to 65535, but is -1"),
    ({"unit_price": 65536}, ValueError, "item.unit_price must be from 0 to 65535, but is 65536"),
    ({"stock": {"a": -129}}, ValueError, "item.stock['a'] must be from -128 to 127, but is -129"),
    ({"stock": {1: 1}}, TypeError, "item.stock[1].key must be a str, not int"),
    ({"weight": 1e39}, ValueError, "item.weight is out of range for Float32"),
    ({"tags": "abc"}, TypeError, "item.tags must be a list, not str"),
    ({"from_": {"tags": ["a", 1]}}, TypeError, "item.from_.tags[1] must be a str, not int"),
    ({"condition": "like_new"}, ValueError, "item.condition cannot be 'like_new'; did you mean 'LIKE_NEW'?"),
    ({"pickup": True, "address": "home"}, ValueError, "item.address is in a union with pickup"),
    ({"locker": False}, TypeError, "item.locker must be True or None"),
    ([], TypeError, "item must be Item or a dict, not list"),
])
def test_a_wrong_value_names_its_field(shelf, item, error, message):
    with pytest.raises(error, match=re.escape("test.Shelf.echo: " + message)):
        shelf.echo(item=item)


def test_other_mistakes_are_errors(cluster, shelf, probe):
    cyclic = {}
    cyclic["from_"] = cyclic
    with pytest.raises(ValueError, match="contains itself"):
        shelf.copy(cyclic)
    with pytest.raises(TypeError, match="must be Item"):
        shelf.copy(probe.echo())
    for arguments in (["hello"], [None], [{}, {}]):
        with pytest.raises(TypeError, match="by keyword: text, data"):
            probe.echo(*arguments)
    with pytest.raises(TypeError, match="attribute 'running'"):
        bool(probe.is_running())
    with pytest.raises(TypeError, match="would ignore idempotency_key"):
        probe.with_options(idempotency_key="a")
    for metadata in ({"Idempotency-Key": "a"}, {"idempotency-key": ""}):
        with pytest.raises(ValueError, match="idempotency key"):
            probe.with_options(metadata=metadata)
    with pytest.raises(TypeError, match="list of pairs"):
        probe.with_options(metadata=("id", "42"))
    with pytest.raises(TypeError, match=r"with_options\(timeout="):
        probe.echo(timeout=1)
    with pytest.raises(TypeError, match="words must be a list or an iterator"):
        probe.join(words="abc")
    with pytest.raises(TypeError, match="metadata 'a'"):
        probe.with_options(metadata={"a": 1})
    with pytest.raises(AttributeError, match="did you mean 'is_running'"):
        probe.isRunning
    with pytest.raises(troupe.Unavailable, match="did you mean 'test.Shelf'"):
        cluster.service("test.Shelv", timeout=0)


def test_help_and_completion_show_the_methods(probe):
    assert "is_running" in dir(probe)
    text = pydoc.plain(pydoc.render_doc(probe))
    assert "words: Iterable[str] = ...) -> JoinResults" in text
    assert "join (separator :Text" in text


def test_a_stub_follows_a_rollout(servers):
    old = servers.start("python_test_server")
    with troupe.connect(old.address) as cluster:
        shelf = cluster.service("test.Shelf")
        Item, Condition = shelf.types.Item, shelf.types.Condition
        old_item = shelf.copy(name="pen")
        new = servers.start("python_test_server_v2")
        wait_until(lambda: "version" in dir(shelf))
        assert shelf.version().number == 2
        old.terminate()
        old.wait()
        assert shelf.copy(color="red", condition="WORN").color == "red"
        item = shelf.copy(old_item)
        assert isinstance(item, Item) and item.condition == Condition.NEW and item.name == "pen"

        version = shelf.version
        servers.start("python_test_server")
        new.terminate()
        wait_until(lambda: "version" not in dir(shelf))
        with pytest.raises(troupe.Unimplemented):
            version()
