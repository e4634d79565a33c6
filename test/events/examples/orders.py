"""With EXCHANGE, SERVICE and KEY set: "orders.py ID…" publishes orders, and "orders.py" receives them."""
import asyncio, json, os, sys
import nats

async def work(service, ids, receives):
    async with await nats.connect(os.environ["EXCHANGE"], user=service, password=os.environ["KEY"],
                                  inbox_prefix=f"_INBOX.{service}", allow_reconnect=False) as connection:
        stream = connection.jetstream()
        while ids:
            event = {"id": ids[0], "type": "order.placed", "data": {"total": 42}}
            await stream.publish(f"colonnade.publish.v1.{service}", json.dumps(event).encode())
            ids.pop(0)
        inbox = await stream.pull_subscribe_bind(service, f"INBOX_{service}")
        while receives:
            try:
                for message in await inbox.fetch(10):
                    print(json.loads(message.data)["id"], flush=True)
                    await message.ack()
            except asyncio.TimeoutError:
                pass

async def main(ids):
    while True:
        try:
            return await work(os.environ["SERVICE"], ids, len(sys.argv) == 1)
        except (nats.errors.Error, OSError, asyncio.TimeoutError) as error:
            print(error, file=sys.stderr)
            await asyncio.sleep(1)

asyncio.run(main(sys.argv[1:]))
