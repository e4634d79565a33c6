import { formatName, isMapping, orderedEntries, type Value } from '@colonnade/value/json';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { isTabVisible } from '../api/change-stream.ts';
import { callApi } from '../api/client.ts';
import { useAction } from '../api/load.ts';
import { hasPermissionOn } from '../api/permissions.ts';
import { formatFullValue, MASK, toClipboardText } from '../lib/values.ts';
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
  pillar: { pillarenv: string; name: string };
  children?: ComponentChildren;
};

/**
 * A masked secret. When revealed, its value is held in a single DOM element and never in component state. Pass the
 * version as `key`.
 */
export function RevealableSecret({ pid, field, proposal, pillar, children }: SecretProps) {
  const valueElement = useRef<HTMLSpanElement>(null);
  const [isShown, setShown] = useState(false);
  const { run, error } = useAction();
  const fetchSecret = async () =>
    (
      await callApi('POST /pillars/:pid/reveal', {
        params: { pid },
        query: { field: field || undefined, proposal },
      })
    ).value;
  const reveal = async () => {
    const value = await fetchSecret();
    valueElement.current?.replaceChildren(
      field === undefined ? formatFullValue({ value }) : formatGeneratedValue(value),
    );
    setShown(true);
  };
  useLayoutEffect(() => {
    if (!isShown) return;
    if (!isTabVisible.value) setShown(false);
    const element = valueElement.current;
    const timer = setTimeout(() => setShown(false), REVEAL_DURATION_MS);
    return () => {
      clearTimeout(timer);
      element?.replaceChildren();
    };
  }, [isShown, isTabVisible.value]);
  return (
    <div class="secret">
      <p class="big mono" translate={false}>
        <span ref={valueElement} />
        {!isShown && MASK}
      </p>
      {hasPermissionOn('secret:reveal', pillar) && (
        <>
          {' '}
          <Button
            class={isShown ? 'reveal shown' : 'reveal'}
            onClick={() => (isShown ? setShown(false) : run(reveal))}
          >
            <Icon name={isShown ? 'lock' : 'reveal'} />
            {isShown ? 'Hide' : 'Reveal for 30 s'}
          </Button>
          <CopyButton label="Copy the secret" text={async () => toClipboardText(await fetchSecret())} />
        </>
      )}
      {children}
      <ActionError error={error} />
    </div>
  );
}

/** Lists the parts of a generated value on separate lines, so that a key can be copied. */
function formatGeneratedValue(value: Value): string {
  if (!isMapping(value)) return formatFullValue({ value });
  return orderedEntries(value)
    .map(([key, part]) => `${formatName(key)}:\n${formatGeneratedValue(part)}`)
    .join('\n');
}
