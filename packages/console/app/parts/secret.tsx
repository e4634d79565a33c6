import { entriesOf, showName, type Value } from '@colonnade/value/json';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { call, may } from '../api/client.ts';
import { isVisible } from '../api/live.ts';
import { useAction } from '../api/load.ts';
import { isMapping, MASK, showFully } from '../lib/values.ts';
import { Button } from './controls.tsx';
import { Icon } from './icon.tsx';
import { ActionError } from './states.tsx';

const SHOWN_MS = 30_000;

/** A masked secret. Revealed, its value lives in one element and in no state. Give it its version as `key`. */
export function Secret({ pid, field }: { pid: string; field?: string }) {
  const place = useRef<HTMLSpanElement>(null);
  const [isShown, setShown] = useState(false);
  const { run, error } = useAction();
  const reveal = async () => {
    const { value } = await call('POST /pillars/:pid/reveal', {
      params: { pid },
      query: { field: field || undefined },
    });
    place.current?.replaceChildren(field === undefined ? showFully({ value }) : showParts(value));
    setShown(true);
  };
  useLayoutEffect(() => {
    if (!isShown) return;
    if (!isVisible.value) setShown(false);
    const element = place.current;
    const timer = setTimeout(() => setShown(false), SHOWN_MS);
    return () => {
      clearTimeout(timer);
      element?.replaceChildren();
    };
  }, [isShown, isVisible.value]);
  return (
    <div class="secret">
      <p class="big mono" translate={false}>
        <span ref={place} />
        {!isShown && MASK}
      </p>
      {may('secret:reveal') && (
        <Button
          class={isShown ? 'reveal shown' : 'reveal'}
          onClick={() => (isShown ? setShown(false) : run(reveal))}
        >
          <Icon name={isShown ? 'lock' : 'reveal'} />
          {isShown ? 'Hide' : 'Reveal for 30 s'}
        </Button>
      )}
      <ActionError error={error} />
    </div>
  );
}

/** The parts of a generated value stand one below the other, so that a key can be copied. */
function showParts(value: Value): string {
  if (!isMapping(value)) return showFully({ value });
  return entriesOf(value)
    .map(([key, part]) => `${showName(key)}:\n${showParts(part)}`)
    .join('\n');
}
