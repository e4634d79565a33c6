import type { HealthPart } from '@colonnade/contracts';
import { Icon, type IconName } from '../../components/icon.tsx';
import type { Tone } from './tone.ts';

const TONES: Record<Tone, { icon: IconName; text: string }> = {
  working: { icon: 'ok', text: 'Working' },
  warning: { icon: 'soon', text: 'Needs attention' },
  failing: { icon: 'failed', text: 'Urgent problem' },
  down: { icon: 'failed', text: 'Not responding' },
  absent: { icon: 'absent', text: 'Not set up' },
  unknown: { icon: 'unknown', text: 'Unknown' },
  busy: { icon: 'run', text: 'In progress' },
  idle: { icon: 'idle', text: 'Waiting' },
};

/** A state as an icon and a word, so that it never depends on color. */
export function StatusBadge({ tone, text = TONES[tone].text }: { tone: Tone; text?: string }) {
  return (
    <span class={`condition is-${tone}`}>
      <Icon name={TONES[tone].icon} />
      {text}
    </span>
  );
}

export function PartStateBadge({ name, state }: Pick<HealthPart, 'name' | 'state'>) {
  return (
    <StatusBadge
      tone={state}
      text={name === 'tls-rotator' && state === 'absent' ? 'Not running' : undefined}
    />
  );
}
