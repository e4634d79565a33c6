import { randomInt } from 'node:crypto';
import { allowedNames, DEFAULT_VALID, durationMs, type OpenContext, type Recipe } from '@colonnade/contracts';
import type { Authorities, Signer } from '../authorities/authorities.ts';
import type { KeyThread } from './thread.ts';

/** A password, or the parts that GENERATED_PARTS lists. */
export type GeneratedValue = string | Readonly<Record<string, string>>;

/** @throws ColonnadeError `unprocessable` if the CA doesn't exist or doesn't allow one of the names */
export type Generate = (recipe: Recipe, context: OpenContext) => Promise<GeneratedValue>;

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';

/** Creates the value generator for one request. It reads each CA only once. */
export function createGenerate(thread: KeyThread, authorities: Pick<Authorities, 'signer'>): Generate {
  const signers = new Map<string, Promise<Signer>>();
  return async (recipe, context) => {
    if (recipe.type === 'password')
      return Array.from({ length: recipe.length ?? 32 }, () => ALPHABET[randomInt(ALPHABET.length)]).join('');
    if (recipe.type === 'ssh-key') return await thread.make('sshKey', null);
    const { ca, valid = DEFAULT_VALID } = recipe;
    const signer = signers.get(ca) ?? authorities.signer(ca);
    signers.set(ca, signer);
    const { authority, root } = await signer;
    const names = allowedNames(authority, recipe.names, context);
    const pair = await thread.make('certificate', { ca, root, names, validMs: durationMs(valid) });
    return { ...pair, ca: authority.bundle };
  };
}
