import type { OperationResponse } from '@colonnade/api-client';
import { valueToYaml } from '@colonnade/value';
import { type RecordDescription, undefinedIfEmpty } from '../terminal/record-description.ts';
import { formatAgeAndTime } from '../terminal/times.ts';

const SERVE_DESCRIPTIONS = {
  default: 'live pillars, or the last generation while a node-ready hook is installed',
  live: 'live pillars, even if a hook rejects them',
  generation: 'the last generation',
};

export function describeCollection(collection: OperationResponse<'GET /collections/:id'>): RecordDescription {
  const { id, name, ancestors, owner, pillarenv, rule, pillars, pillars_more: hasMore } = collection;
  const names = pillars.map((pillar) => (pillar.is_secret ? `${pillar.name} (secret)` : pillar.name));
  return {
    fields: {
      collection: id,
      name: name === id ? undefined : name,
      ancestors: undefinedIfEmpty(ancestors.map((ancestor) => ancestor.id))?.join(' / '),
      owner,
      pillarenv,
      pillars: hasMore ? [...names, 'and more'] : names,
    },
    blocks: { rule: rule === undefined ? undefined : valueToYaml(rule) },
  };
}

export function describeMaster(master: OperationResponse<'GET /masters/:id'>): RecordDescription {
  const tokens = master.credentials?.map(({ id, kind, expires_at, last_used_at }) => ({
    TOKEN: id,
    KIND: kind,
    EXPIRES: kind === 'identity' ? 'never' : expires_at,
    'LAST USED': last_used_at,
  }));
  const { hosts = [] } = master;
  const hostRows = hosts.map((host) => ({
    HOST: host.name,
    MODULE: host.module_version,
    'LAST REPORT': host.last_report_at,
  }));
  const findings = hosts
    .filter((host) => host.findings.length > 0)
    .map((host) => [
      `setup of ${host.name}`,
      host.findings.map(({ level, message }) => `${level}: ${message}`).join('\n'),
    ]);
  return {
    fields: {
      master: master.id,
      serves: SERVE_DESCRIPTIONS[master.serve ?? 'default'],
      environments: master.envs,
      'unknown minions': master.on_unknown_minion,
    },
    blocks: Object.fromEntries(findings),
    // A team gets no details of the credentials.
    tables: [tokens ?? master.token_ids.map((id) => ({ TOKEN: id })), hostRows],
  };
}

export function describeMinion(
  minion: OperationResponse<'GET /masters/:master/minions/:id'>,
): RecordDescription {
  return {
    fields: {
      minion: minion.id,
      state: minion.state,
      error: minion.error && `${minion.error.message} (${minion.error.code})`,
      'lacks generation': minion.lacks_generation,
      'rejected by generation': minion.rejected_by_generation,
      master: minion.master,
      collections: minion.collections,
      'by rule': undefinedIfEmpty(minion.rule_collections),
      'registered by': minion.registered_by,
      'last request': formatAgeAndTime(minion.last_request_at),
      'last served': formatAgeAndTime(minion.last_served_at),
      pillarenv: minion.last_pillarenv,
      'unseen since': formatAgeAndTime(minion.unseen_since),
      key: minion.key_unlisted ? 'not listed by any host that reports' : undefined,
      'key gone': formatAgeAndTime(minion.key_gone_since),
      'key changed': formatAgeAndTime(minion.key_changed_at),
      'master went silent': formatAgeAndTime(minion.master_silent_since),
    },
  };
}

export function describeInventory(
  inventory: OperationResponse<'GET /masters/:master/minions/:id/inventory'>,
): RecordDescription {
  const { minion_id, state, master, received_at, received_by, facts } = inventory;
  return {
    fields: { minion: minion_id, state, master, received: formatAgeAndTime(received_at, received_by) },
    blocks: { facts: valueToYaml(facts) },
  };
}
