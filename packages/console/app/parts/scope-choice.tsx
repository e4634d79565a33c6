import { collectionEnv, minionEnv } from '@colonnade/contracts/pillarenv';
import { useId, useState } from 'preact/hooks';
import { call, seesEstate } from '../api/client.ts';
import { PAGE_ROWS, readPages, useLoad } from '../api/load.ts';
import { ActionError } from './states.tsx';

const OFFERED = 20;

type Scope = { text: string; kind: string; pillarenv: string };

/**
 * A field for choosing `base`, a collection or a minion by name. `pillarenv` is undefined until the text matches one.
 */
export function useScopeChoice(label: string) {
  const id = useId();
  const [typed, setTyped] = useState('');
  const text = typed.trim();
  const shared = useLoad(readShared, []);
  const minions = useLoad((signal) => findMinions(text, signal), [text]);
  const scopes = [...(shared.data ?? []), ...(minions.data ?? [])];
  const chosen = scopes.find((one) => one.text === text);
  const offered = scopes
    .filter((one) => one.text.toLowerCase().includes(text.toLowerCase()))
    .slice(0, OFFERED);
  const field = (
    <>
      <label class="reason">
        {label}
        <input
          list={id}
          autocomplete="off"
          spellcheck={false}
          placeholder="base, a collection, or MASTER/MINION"
          value={typed}
          onInput={({ currentTarget }) => setTyped(currentTarget.value)}
        />
      </label>
      <datalist id={id}>
        {offered.map((one) => (
          <option key={one.pillarenv} value={one.text} label={one.kind} />
        ))}
      </datalist>
      {text && !chosen && !minions.isStale && !shared.isStale && (
        <p class="faint">
          {offered[0]
            ? `Enter a full name, such as ${offered[0].text}.`
            : seesEstate()
              ? 'No collection or minion has this name.'
              : 'Your role does not cover any collection or minion with this name.'}
        </p>
      )}
      <ActionError error={shared.error ?? minions.error} />
    </>
  );
  return { pillarenv: chosen?.pillarenv, field };
}

async function readShared(signal: AbortSignal): Promise<Scope[]> {
  const all = await readPages((cursor) =>
    call('GET /collections', { query: { cursor, limit: PAGE_ROWS }, signal }),
  );
  const collections = all.map(({ id, owner }) => ({
    // A collection may itself be named `base`.
    text: id === 'base' ? collectionEnv(id) : id,
    kind: 'collection',
    pillarenv: collectionEnv(id, owner),
  }));
  return [{ text: 'base', kind: 'all minions', pillarenv: 'base' }, ...collections];
}

async function findMinions(text: string, signal: AbortSignal): Promise<Scope[]> {
  const search = text.split('/').at(-1);
  if (!search) return [];
  const { items } = await call('GET /minions', { query: { search, limit: '100' }, signal });
  return items.map(({ master, id }) => ({
    text: `${master}/${id}`,
    kind: 'minion',
    pillarenv: minionEnv(id, master),
  }));
}
