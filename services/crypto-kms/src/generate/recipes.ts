import { randomInt } from 'node:crypto';
import {
  DEFAULT_CERTIFICATE_LIFETIME,
  type OpenContext,
  parseDurationMs,
  type Recipe,
  resolveCertificateNames,
} from '@colonnade/contracts';
import type { Authorities, CaSigner } from '../authorities/authorities.ts';
import type { KeyThread } from './thread.ts';

/** A password, or the parts that GENERATED_PARTS lists. */
export type GeneratedValue = string | Readonly<Record<string, string>>;

/** @throws ColonnadeError `unprocessable` if the CA doesn't exist or doesn't allow one of the names */
export type RecipeGenerator = (recipe: Recipe, context: OpenContext) => Promise<GeneratedValue>;

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';

/** Creates the value generator for one request. It reads each CA only once. */
export function createRecipeGenerator(
  thread: KeyThread,
  authorities: Pick<Authorities, 'getSigner'>,
): RecipeGenerator {
  const signers = new Map<string, Promise<CaSigner>>();
  return async (recipe, context) => {
    if (recipe.type === 'password')
      return Array.from({ length: recipe.length ?? 32 }, () => ALPHABET[randomInt(ALPHABET.length)]).join('');
    if (recipe.type === 'ssh-key') return await thread.generate('sshKey', null);
    const { ca, valid = DEFAULT_CERTIFICATE_LIFETIME } = recipe;
    const signer = signers.get(ca) ?? authorities.getSigner(ca);
    signers.set(ca, signer);
    const { authority, root } = await signer;
    const names = resolveCertificateNames(authority, recipe.names, context);
    const pair = await thread.generate('certificate', { ca, root, names, validMs: parseDurationMs(valid) });
    return { ...pair, ca: authority.bundle };
  };
}
