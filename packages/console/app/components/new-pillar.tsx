import { LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts/lookup-names';
import { parseEnv } from '@colonnade/contracts/pillarenv';
import type { Value } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { canWriteInScope } from '../api/permissions.ts';
import type { CreatePillarTask } from '../editor/task.ts';
import { Button } from './controls.tsx';
import { OpenEditorOnMount } from './editor.tsx';

type NewPillarProps = {
  pillarenv: string;
  /** Other scopes that the user may choose. */
  scopes?: readonly string[];
  /** Set for an override, whose name is fixed. */
  name?: string;
  /** The outline that the scope inherits. */
  start?: Value;
  lookup?: CreatePillarTask['lookup'];
  onClose: () => void;
};

/** Creates a pillar in a scope: plain, secret or generated. @public */
export function NewPillarEditor({ onClose, ...task }: NewPillarProps) {
  return <OpenEditorOnMount task={{ kind: 'create', ...task }} onClose={onClose} />;
}

/**
 * Offers the scopes that the user may write to. The default is `pillarenv` or, failing that, the last of the others.
 */
export function NewPillarButton({ pillarenv, scopes = [] }: Pick<NewPillarProps, 'pillarenv' | 'scopes'>) {
  const [isOpen, setOpen] = useState(false);
  const allowedScopes = [...new Set([pillarenv, ...scopes.toReversed()])].filter(
    (scope) => acceptsNewPillars(scope) && canWriteInScope(scope),
  );
  const [defaultScope] = allowedScopes;
  if (defaultScope === undefined) return null;
  return (
    <>
      <Button onClick={() => setOpen(true)}>New pillar</Button>
      {isOpen && (
        <NewPillarEditor pillarenv={defaultScope} scopes={allowedScopes} onClose={() => setOpen(false)} />
      )}
    </>
  );
}

/** Creates a secret by the name that a pillar tree looks up. Salt environments other than `base` can't hold one. */
export function NewSecretButton({ pillarenv }: { pillarenv: string }) {
  const [isOpen, setOpen] = useState(false);
  const canHold = pillarenv === 'base' || ['collection', 'minion'].includes(parseEnv(pillarenv).kind);
  if (!canHold || !canWriteInScope(pillarenv, LOOKUP_PILLAR_PREFIX)) return null;
  return (
    <>
      <Button onClick={() => setOpen(true)}>New lookup secret</Button>
      {isOpen && (
        <NewPillarEditor pillarenv={pillarenv} lookup={{ name: '' }} onClose={() => setOpen(false)} />
      )}
    </>
  );
}

/** Pillars of tasks and templates are created along with the task or template. */
export function acceptsNewPillars(pillarenv: string): boolean {
  return ['plain', 'collection', 'minion'].includes(parseEnv(pillarenv).kind);
}
