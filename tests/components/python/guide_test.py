"""The code of framework/docs/guides/python.md."""

import troupe


def test_the_guide(address):
    with troupe.connect(address) as cluster:
        shelf = cluster.service("test.Shelf")
        reply = shelf.echo(item={"name": "pen", "unit_price": 150})
        assert reply.item.unit_price == 150

        pen = shelf.types.Item(name="pen", condition=shelf.types.Condition.LIKE_NEW)
        reply = shelf.with_options(timeout=5, metadata={"tenant": "acme"}).echo(item=pen)
        assert reply.item == pen

        probe = cluster.service("interop.Probe")
        try:
            probe.fail(code=5, message="no such item")
        except troupe.NotFound as error:
            print(error.message, error.details.reason, len(error.attempts))

        for tick in probe.count(last=3):                    # a server stream
            print(tick.number)
        text = probe.join(words=["a", "b"]).text            # a client stream
        with probe.chat(lines=iter(["hi"])) as replies:     # both
            print(next(replies))
        assert text == "ab"

        counter = cluster.service("test.Counter").actor(42)
        total = counter.with_options(idempotency_key="order-17").add(amount=5).total
        assert total == 5

        offers = cluster.topic("offers", shelf.types.Item)
        with offers.subscribe() as messages:
            offers.publish(pen)
            message = next(messages)
            print(message.value.name, message.position)
        assert message.value == pen
