import { useEffect, useState } from 'preact/hooks';
import { useAction } from '../api/load.ts';
import { Button } from './controls.tsx';
import { Icon } from './icon.tsx';
import { ActionError } from './states.tsx';

const CONFIRMATION_MS = 2000;

type CopyProps = {
  /** Called only on click, so that a secret is fetched only when it is copied. */
  text: () => string | Promise<string>;
  /** The button's accessible name, such as `Copy the token`. */
  label: string;
  /** Shows only the icon. */
  isBare?: boolean;
};

export function CopyButton({ text, label, isBare }: CopyProps) {
  const { run, error } = useAction();
  const [isCopied, setCopied] = useState(false);
  useEffect(() => {
    if (!isCopied) return;
    const timer = setTimeout(() => setCopied(false), CONFIRMATION_MS);
    return () => clearTimeout(timer);
  }, [isCopied]);
  const copy = async () => {
    if (!isSecureContext) throw new Error('the browser allows copying only over https or on localhost');
    // Safari allows clipboard writes only during the click, so pass a promise for the text.
    const blob = Promise.resolve(text()).then((content) => new Blob([content], { type: 'text/plain' }));
    await Promise.all([blob, navigator.clipboard.write([new ClipboardItem({ 'text/plain': blob })])]);
    setCopied(true);
  };
  return (
    <>
      <Button class={isBare ? 'bare copy' : 'copy'} label={label} onClick={() => run(copy)}>
        <Icon name={isCopied ? 'ok' : 'copy'} />
        <span class={isBare ? 'skip' : undefined} role="status">
          {isCopied ? 'Copied' : !isBare && 'Copy'}
        </span>
      </Button>
      <ActionError error={error} />
    </>
  );
}
