import type { Answer } from '@colonnade/api-client';
import { valueToYaml } from '@colonnade/value';
import { type Description, ifAny } from '../terminal/description.ts';
import { timeText } from '../terminal/times.ts';

export function describeCollection(collection: Answer<'GET /collections/:id'>): Description {
  const { id, name, ancestors, owner, pillarenv, rule, pillars, pillars_more: hasMore } = collection;
  const names = pillars.map((pillar) => (pillar.is_secret ? `${pillar.name} (secret)` : pillar.name));
  return {
    fields: {
      collection: id,
      name: name === id ? undefined : name,
      ancestors: ifAny(ancestors.map((ancestor) => ancestor.id))?.join(' / '),
      owner,
      pillarenv,
      pillars: hasMore ? [...names, 'and more'] : names,
    },
    blocks: { rule: rule === undefined ? undefined : valueToYaml(rule) },
  };
}

export function describeMaster(master: Answer<'GET /masters/:id'>): Description {
  const tokens = master.credentials?.map(({ id, kind, expires_at, last_used_at }) => ({
    TOKEN: id,
    KIND: kind,
    EXPIRES: kind === 'identity' ? 'never' : expires_at,
    'LAST USED': last_used_at,
  }));
  return {
    fields: {
      master: master.id,
      serves: master.serve === 'generation' ? 'the last generation' : 'live pillars',
      environments: master.envs,
      'unknown minions': master.on_unknown_minion,
    },
    // Older versions of pillar-api send only the IDs.
    tables: [tokens ?? master.token_ids.map((id) => ({ TOKEN: id }))],
  };
}

export function describeMinion(minion: Answer<'GET /masters/:master/minions/:id'>): Description {
  return {
    fields: {
      minion: minion.id,
      state: minion.state,
      error: minion.error && `${minion.error.message} (${minion.error.code})`,
      'lacks generation': minion.lacks_generation,
      'rejected by generation': minion.rejected_by_generation,
      master: minion.master,
      collections: minion.collections,
      'by rule': ifAny(minion.rule_collections),
      'registered by': minion.registered_by,
      'last request': timeText(minion.last_request_at),
      'last served': timeText(minion.last_served_at),
      pillarenv: minion.last_pillarenv,
      'unseen since': timeText(minion.unseen_since),
      'key gone': timeText(minion.key_gone_since),
      'key changed': timeText(minion.key_changed_at),
      'master went silent': timeText(minion.master_silent_since),
    },
  };
}

export function describeInventory(
  inventory: Answer<'GET /masters/:master/minions/:id/inventory'>,
): Description {
  const { minion_id, state, master, received_at, received_by, facts } = inventory;
  return {
    fields: { minion: minion_id, state, master, received: timeText(received_at, received_by) },
    blocks: { facts: valueToYaml(facts) },
  };
}
