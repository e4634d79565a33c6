import { collectionEnv, minionEnv } from '@colonnade/contracts/pillarenv';
import { useId } from 'preact/hooks';
import { callApi, canReadEstate } from '../api/client.ts';
import { PAGE_SIZE, readPages, useLoad } from '../api/load.ts';
import { useFormField } from '../editor/form-drafts.ts';
import { ActionError } from './states.tsx';

const MAX_SUGGESTIONS = 20;

type Scope = { text: string; kind: string; pillarenv: string };

/**
 * A field for choosing `base`, a collection or a minion by name. `pillarenv` is undefined until the text matches one.
 * @param title that of the form
 */
export function useScopeChoice(title: string, label: string) {
  const id = useId();
  const [input, setInput] = useFormField(title, 'scope', '');
  const text = input.trim();
  const sharedScopes = useLoad(readSharedScopes, []);
  const minions = useLoad((signal) => findMinions(text, signal), [text]);
  const scopes = [...(sharedScopes.data ?? []), ...(minions.data ?? [])];
  const chosenScope = scopes.find((scope) => scope.text === text);
  const suggestions = scopes
    .filter((scope) => scope.text.toLowerCase().includes(text.toLowerCase()))
    .slice(0, MAX_SUGGESTIONS);
  const field = (
    <>
      <label class="reason">
        {label}
        <input
          list={id}
          autocomplete="off"
          spellcheck={false}
          placeholder="base, a collection, or MASTER/MINION"
          value={input}
          onInput={({ currentTarget }) => setInput(currentTarget.value)}
        />
      </label>
      <datalist id={id}>
        {suggestions.map((scope) => (
          <option key={scope.pillarenv} value={scope.text} label={scope.kind} />
        ))}
      </datalist>
      {text && !chosenScope && !minions.isStale && !sharedScopes.isStale && (
        <p class="faint">
          {suggestions[0]
            ? `Enter a full name, such as ${suggestions[0].text}.`
            : canReadEstate()
              ? 'No collection or minion has this name.'
              : 'Your role does not cover any collection or minion with this name.'}
        </p>
      )}
      <ActionError error={sharedScopes.error ?? minions.error} />
    </>
  );
  return { pillarenv: chosenScope?.pillarenv, field };
}

async function readSharedScopes(signal: AbortSignal): Promise<Scope[]> {
  const records = await readPages((cursor) =>
    callApi('GET /collections', { query: { cursor, limit: PAGE_SIZE }, signal }),
  );
  const collections = records.map(({ id, owner }) => ({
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
  const { items } = await callApi('GET /minions', { query: { search, limit: '100' }, signal });
  return items.map(({ master, id }) => ({
    text: `${master}/${id}`,
    kind: 'minion',
    pillarenv: minionEnv(id, master),
  }));
}
