// A lookup searches the minion's usual scopes, whichever pillarenv the minion asks for.
import { ColonnadeError, type ExplainResponse, getLookupName, parseEnv } from '@colonnade/contracts';
import { AUTO_ENV, BASE_ENV } from '@colonnade/merge';
import { isLookupKey } from './lookup-values.ts';

/** Explains one merge, with the lookups of a file in `lookupEnv`. */
type ExplainMerge = (pillarenv: string, lookupEnv: string) => Promise<ExplainResponse>;

/** Explains the pillar for a pillarenv, and the lookups of a file in the last plain environment that it names. */
export async function explainWithLookups(pillarenv: string, explain: ExplainMerge): Promise<ExplainResponse> {
  // A pillar's references to lookup secrets get the shared values.
  const pillar = await explain(pillarenv, BASE_ENV);
  if (pillarenv === AUTO_ENV) return pillar;
  const env =
    pillarenv.split(',').findLast((name) => name !== AUTO_ENV && parseEnv(name).kind === 'plain') ?? BASE_ENV;
  const usual = await explain(AUTO_ENV, env).catch(ignoreUnexplainable);
  const ordinaryKeys = pillar.keys.filter((key) => !isLookupKey(key));
  const { lookups: _, ...rest } = pillar;
  if (usual === undefined) return { ...rest, keys: ordinaryKeys };

  const ordinaryNames = new Set(ordinaryKeys.map(({ name }) => name));
  const lookupKeys = usual.keys.filter((key) => isLookupKey(key) && !ordinaryNames.has(key.name));
  const withheld = combineWithheld(pillar, usual);
  const failing = usual.lookups?.failing ?? [];
  const knownNames = new Set([...lookupKeys, ...failing].map(({ name }) => name));
  const unreachable = pillar.keys
    .filter((key) => withheld === undefined && isLookupKey(key) && !knownNames.has(key.name))
    .map(({ name, winner }) => ({
      name,
      reason: `it is in ${winner.pillarenv}, which lookups don't search`,
    }));
  const hasLookups = usual.lookups !== undefined || unreachable.length > 0;
  return {
    ...rest,
    keys: [...ordinaryKeys, ...lookupKeys].sort((a, b) => (a.name < b.name ? -1 : 1)),
    ...(withheld && { withheld }),
    ...(hasLookups && { lookups: { env, failing: [...failing, ...unreachable] } }),
  };
}

/** A narrower pillarenv is the way to explain a minion whose usual merge is too large, or not the team's to see. */
function ignoreUnexplainable(error: unknown): undefined {
  if (error instanceof ColonnadeError && ['forbidden', 'unprocessable'].includes(error.code))
    return undefined;
  throw error;
}

function combineWithheld(pillar: ExplainResponse, usual: ExplainResponse): ExplainResponse['withheld'] {
  if (pillar.withheld === undefined && usual.withheld === undefined) return undefined;
  const listNames = ({ withheld }: ExplainResponse, isLookup: boolean) =>
    withheld?.names.filter((name) => (getLookupName(name) !== undefined) === isLookup) ?? [];
  return {
    scopes: [...new Set([pillar, usual].flatMap(({ withheld }) => withheld?.scopes ?? []))],
    names: [...listNames(pillar, false), ...listNames(usual, true)].sort(),
  };
}
