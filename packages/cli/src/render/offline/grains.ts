import { BlockList, isIP } from 'node:net';
import { type InventoryFacts, LIMITS } from '@colonnade/contracts';
import {
  isMapping,
  orderedEntries,
  parseValue,
  stringifyOrdered,
  type Value,
  ValueError,
  type ValueObject,
} from '@colonnade/value';
import { usageErrorWithoutHelp } from '../../errors.ts';
import { readTextFile } from '../../terminal/input.ts';

/** Each minion's grains by ID, or undefined for a minion that returned an error instead. */
export type GrainsByMinion = ReadonlyMap<string, ValueObject | undefined>;

const MAX_FILE_MIB = 256;
const GRAINS_ADVICE = `Save the output of: salt '*' grains.items --static --out=json`;

/** @throws ColonnadeError `misconfigured` | `too_large` */
export async function readGrains(file: string): Promise<GrainsByMinion> {
  const invalidGrainsError = (reason: string) =>
    usageErrorWithoutHelp(`${file === '-' ? 'Standard input' : file} ${reason}. ${GRAINS_ADVICE}`);
  const text = await readTextFile(file, MAX_FILE_MIB);
  let saltOutput: Value;
  try {
    saltOutput = parseValue(text);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    if (/^\}\s*^\{/mu.test(text))
      throw invalidGrainsError('has several JSON documents, because --static was missing');
    throw invalidGrainsError(text.trim() === '' ? 'is empty' : `is not JSON: ${error.message}`);
  }
  const entries = isMapping(saltOutput) ? orderedEntries(saltOutput) : [];
  if (!entries.some(([, grains]) => isMapping(grains)))
    throw invalidGrainsError('has no grains of any minion');
  if (isMapping(saltOutput) && typeof saltOutput.id === 'string' && 'saltversion' in saltOutput)
    throw invalidGrainsError('has the grains of one minion, but not under its ID');
  return new Map(
    entries.map(([id, grains]) => {
      if (!isMapping(grains)) return [id, undefined];
      // salt-call reports under the name "local".
      return [id === 'local' && typeof grains.id === 'string' ? grains.id : id, grains];
    }),
  );
}

const SINGLE_LINE = /^[^\p{Cc}\u2028\u2029]{1,256}$/u;
const UNREACHABLE = new BlockList();
UNREACHABLE.addSubnet('127.0.0.0', 8);
UNREACHABLE.addSubnet('169.254.0.0', 16);
UNREACHABLE.addAddress('::1', 'ipv6');
UNREACHABLE.addSubnet('fe80::', 10, 'ipv6');

/**
 * Builds the inventory that a master would send, as `facts_of` does in the Salt module's inventory.py. It keeps all
 * grains, because only the master knows its `inventory_grains`.
 */
export function buildInventory(grains: ValueObject): InventoryFacts {
  const getTextGrain = (name: string) => {
    const text = toPythonString(grains[name] || '');
    return SINGLE_LINE.test(text) ? text : undefined;
  };
  const getListGrain = (name: string) => [grains[name] ?? []].flat().map(toPythonString);
  return {
    hostname: getTextGrain('fqdn'),
    os: {
      name: getTextGrain('os'),
      version: getTextGrain('osrelease'),
      service_pack: getTextGrain('osservicepack'),
      string: getTextGrain('osfinger'),
    },
    ips: [...getListGrain('ipv4'), ...getListGrain('ipv6')]
      .filter(isReachable)
      .slice(0, LIMITS.inventoryItems),
    agent_type: 'salt',
    roles: getListGrain('roles')
      .filter((role) => SINGLE_LINE.test(role) && !role.includes(','))
      .slice(0, LIMITS.inventoryItems),
    properties: { grains },
  };
}

/** Formats a scalar as Python's `str` does. */
function toPythonString(value: Value): string {
  if (typeof value === 'boolean') return value ? 'True' : 'False';
  return typeof value === 'string' ? value : stringifyOrdered(value);
}

function isReachable(address: string): boolean {
  const version = address.includes('%') ? 0 : isIP(address);
  return version !== 0 && !UNREACHABLE.check(address, version === 4 ? 'ipv4' : 'ipv6');
}
