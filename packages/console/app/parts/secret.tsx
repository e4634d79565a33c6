import { entriesOf, isMapping, showName, type Value } from '@colonnade/value/json';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { call } from '../api/client.ts';
import { isVisible } from '../api/live.ts';
import { useAction } from '../api/load.ts';
import { mayOn } from '../api/rights.ts';
import { MASK, showFully, toCopied } from '../lib/values.ts';
import { Button } from './controls.tsx';
import { CopyButton } from './copy.tsx';
import { Icon } from './icon.tsx';
import { ActionError } from './states.tsx';

const REVEAL_DURATION_MS = 30_000;

type SecretProps = {
  pid: string;
  field?: string;
  /** The ID of an open proposal, to reveal its secret instead of the stored one. */
  proposal?: string;
  /** The scope and name of the secret's pillar. */
  place: { pillarenv: string; name: string };
  children?: ComponentChildren;
};

/**
 * A masked secret. When revealed, its value is held in a single DOM element and never in component state. Pass the
 * version as `key`.
 */
export function Secret({ pid, field, proposal, place, children }: SecretProps) {
  const valueElement = useRef<HTMLSpanElement>(null);
  const [isShown, setShown] = useState(false);
  const { run, error } = useAction();
  const fetchSecret = async () =>
    (
      await call('POST /pillars/:pid/reveal', {
        params: { pid },
        query: { field: field || undefined, proposal },
      })
    ).value;
  const reveal = async () => {
    const value = await fetchSecret();
    valueElement.current?.replaceChildren(
      field === undefined ? showFully({ value }) : formatGeneratedValue(value),
    );
    setShown(true);
  };
  useLayoutEffect(() => {
    if (!isShown) return;
    if (!isVisible.value) setShown(false);
    const element = valueElement.current;
    const timer = setTimeout(() => setShown(false), REVEAL_DURATION_MS);
    return () => {
      clearTimeout(timer);
      element?.replaceChildren();
    };
  }, [isShown, isVisible.value]);
  return (
    <div class="secret">
      <p class="big mono" translate={false}>
        <span ref={valueElement} />
        {!isShown && MASK}
      </p>
      {mayOn('secret:reveal', place) && (
        <>
          {' '}
          <Button
            class={isShown ? 'reveal shown' : 'reveal'}
            onClick={() => (isShown ? setShown(false) : run(reveal))}
          >
            <Icon name={isShown ? 'lock' : 'reveal'} />
            {isShown ? 'Hide' : 'Reveal for 30 s'}
          </Button>
          <CopyButton label="Copy the secret" text={async () => toCopied(await fetchSecret())} />
        </>
      )}
      {children}
      <ActionError error={error} />
    </div>
  );
}

/** Lists the parts of a generated value on separate lines, so that a key can be copied. */
function formatGeneratedValue(value: Value): string {
  if (!isMapping(value)) return showFully({ value });
  return entriesOf(value)
    .map(([key, part]) => `${showName(key)}:\n${formatGeneratedValue(part)}`)
    .join('\n');
}
