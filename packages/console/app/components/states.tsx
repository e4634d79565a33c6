import { escapeInvisible } from '@colonnade/value/json';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { ApiError, getErrorDetails, isApiErrorWithStatus, user } from '../api/client.ts';
import { isTransient, type LoadState, RETRY_SECONDS } from '../api/load.ts';
import { isTeamMember } from '../api/permissions.ts';
import { formatRoles } from '../lib/roles.ts';
import { Button } from './controls.tsx';

const SKELETON_WIDTHS = [62, 48, 71, 40, 55, 66, 44, 58];

/** Shows the loaded data, or else a loading skeleton, an error or a missing permission. */
export function Await<T>({
  loaded,
  subject,
  children,
}: {
  loaded: LoadState<T>;
  subject: string;
  children: (data: T) => ComponentChildren;
}) {
  if (loaded.error !== undefined)
    return <LoadError error={loaded.error} subject={subject} retry={loaded.retry} />;
  if (loaded.data !== undefined) return children(loaded.data);
  return (
    <div class="skeleton" role="status" aria-label={`Loading ${subject}`}>
      {SKELETON_WIDTHS.map((width) => (
        <s key={width} style={{ width: `${width}%` }} />
      ))}
    </div>
  );
}

export function EmptyState({
  kind = 'empty',
  title,
  children,
}: {
  kind?: 'empty' | 'error' | 'denied';
  title: string;
  children: ComponentChildren;
}) {
  return (
    <div class="instead" role={kind === 'empty' ? 'status' : 'alert'}>
      <div class={`shafts ${kind}`}>
        <i />
        <i />
        <i />
        <i />
        <i />
      </div>
      <h2>{title}</h2>
      {children}
    </div>
  );
}

/** Shown instead of a screen that the user's roles do not cover. */
export function AccessDenied({ subject, children }: { subject: string; children?: ComponentChildren }) {
  return (
    <EmptyState kind="denied" title={`Your role does not cover ${subject}`}>
      <p>{describeCurrentUserRoles()}. Ask an admin for a role that covers this.</p>
      {children}
    </EmptyState>
  );
}

function LoadError({ error, subject, retry }: { error: Error; subject: string; retry: () => void }) {
  if (isApiErrorWithStatus(error, 403)) {
    return (
      <AccessDenied subject={subject}>
        <p class="faint">Cause: {describeError(error)}.</p>
        <RequestId error={error} />
      </AccessDenied>
    );
  }
  return (
    <EmptyState
      kind="error"
      title={`Could not ${isApiErrorWithStatus(error, 404) ? 'find' : 'load'} ${subject}`}
    >
      <p>Cause: {describeError(error)}.</p>
      <p class="faint">
        Nothing was changed. {isTransient(error) && `The console retries every ${RETRY_SECONDS} seconds.`}
      </p>
      <RequestId error={error} />
      <Button onClick={retry}>Try again now</Button>
    </EmptyState>
  );
}

/**
 * Shows an action's error. Unless the server clearly refused the request, it may still have taken effect. Set `lead` if
 * part of the action succeeded, and `subject` if the error is shown away from its form.
 */
export function ActionError({
  error,
  lead,
  subject,
}: {
  error: Error | undefined;
  lead?: string;
  subject?: string;
}) {
  const box = useRef<HTMLDivElement>(null);
  // In a long form, the button may be visible while the error is off screen.
  useLayoutEffect(() => void box.current?.scrollIntoView({ block: 'nearest' }), [error]);
  if (error === undefined) return null;
  return (
    <div ref={box} class="alarm" role="alert">
      <p>
        {subject && `${subject}. `}
        <b>{lead ?? describeOutcome(error)}:</b> {describeError(error)}.
        {isApiErrorWithStatus(error, 0) && ' The request may still take effect.'}
      </p>
      <RequestId error={error} />
    </div>
  );
}

function describeOutcome(error: Error): string {
  if (getErrorDetails(error, 'already_done')) return 'Already done';
  return isTransient(error) ? 'Not confirmed' : 'Not done';
}

/**
 * Rewords permission errors. The API's message lists the roles that have the permission, which would suggest to an
 * editor of one collection that they already have it.
 */
function describeError(error: Error): string {
  const { permission, place } = getErrorDetails(error, 'needs_right') ?? {};
  // For other kinds of denial, keep the API's message, which explains why the permission is needed.
  // A team member is told which collection keeps them from reading a merge.
  const namesScope = isTeamMember() && permission === 'estate:read' && place === 'target';
  if (namesScope || (place !== 'target' && place !== 'estate')) return escapeInvisible(error.message);
  return `you lack the permission ${permission} ${place === 'target' ? 'here' : 'for the whole estate'}`;
}

function RequestId({ error }: { error: Error }) {
  return error instanceof ApiError && error.requestId ? (
    <small class="faint">Request {error.requestId}</small>
  ) : null;
}

/** Returns a sentence such as `You are viewer; editor for web, limited to pillars that begin with app_`. */
export function describeCurrentUserRoles(): string {
  return `You are ${user.value ? formatRoles(user.value) : 'not signed in'}`;
}
