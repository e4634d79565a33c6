import { randomInt } from 'node:crypto';
import {
  DEFAULT_CERTIFICATE_LIFETIME,
  type DecryptContext,
  type GeneratedValueRecipe,
  parseDurationMs,
  resolveCertificateNames,
} from '@colonnade/contracts';
import type { AuthorityManager, CaSigner } from '../authorities/authority-manager.ts';
import type { KeyGenerationThread } from './thread.ts';

/** A password, or the parts that RECIPE_OUTPUT_FIELDS lists. */
export type GeneratedValue = string | Readonly<Record<string, string>>;

/** @throws ColonnadeError `unprocessable` if the CA doesn't exist or doesn't allow one of the names */
export type RecipeValueGenerator = (
  recipe: GeneratedValueRecipe,
  context: DecryptContext,
) => Promise<GeneratedValue>;

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';

/** Creates the value generator for one request. It reads each CA only once. */
export function createRecipeValueGenerator(
  thread: KeyGenerationThread,
  authorities: Pick<AuthorityManager, 'getSigner'>,
): RecipeValueGenerator {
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
