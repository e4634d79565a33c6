"""Asks for pillars as a Salt.Box master does, with FastStream. One JSON line in, one JSON line out."""

import asyncio
import json
import sys

from faststream.redis import RedisBroker


async def ask(broker, body):
    try:
        # A master waits 3 seconds. The mergers give up before that, so waiting longer only allows for a slow machine.
        reply = await broker.request(body, channel="master_get_pillar_data", timeout=8)
    except TimeoutError:
        return None
    answer = await reply.decode()
    # Serialize the pillars here, so that the test sees the types and key order that Python received.
    pillars = json.dumps(answer["pillars"], separators=(",", ":"), ensure_ascii=False)
    return {**answer, "pillars": pillars}


async def main():
    async with RedisBroker(sys.stdin.readline().strip(), logger=None) as broker:
        while line := await asyncio.to_thread(sys.stdin.readline):
            print(json.dumps(await asyncio.gather(*(ask(broker, body) for body in json.loads(line)))), flush=True)


asyncio.run(main())
