import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DAY_MS } from '@colonnade/contracts/time';
import { checkOwnCertificates } from './own-certificates.ts';
import { checkSourceCertificateExpiry, checkTlsRotation } from './rotation.ts';

test('a Degraded IngressTLS is a problem, unless the only reason is an expiring certificate', () => {
  const check = (status: 'True' | 'False', reason: string) => {
    const conditions = [{ type: 'Degraded', status, reason, message: 'confirm it', since: '' }];
    return checkTlsRotation({ name: 'common', conditions }).problem;
  };
  assert.deepEqual(check('True', 'SourceUnconfirmed'), {
    urgency: 'now',
    title: 'The rotation of common needs attention: SourceUnconfirmed',
    detail: 'confirm it',
  });
  assert.equal(check('True', 'ChainIncomplete')?.urgency, 'soon');
  assert.deepEqual([check('False', 'AsExpected'), check('True', 'ExpiresSoon')], [undefined, undefined]);
});

const inDays = (days: number) => Date.now() + days * DAY_MS;

test("a source's expiry is judged by the stages that tls-rotator reports", () => {
  const source = { not_after: new Date(inDays(2)).toISOString() };
  const check = (warn: number, urgent: number) => {
    const expiry_stages = [{ name: 'common', warn_at_ms: inDays(warn), urgent_at_ms: inDays(urgent) }];
    return checkSourceCertificateExpiry({ name: 'common', source }, [{ expiry_stages }])[0]?.problem?.urgency;
  };
  assert.deepEqual([check(0.5, 1), check(-1, 1), check(-2, -1)], [undefined, 'soon', 'now']);
  assert.equal(checkSourceCertificateExpiry({ name: 'common', source }, [])[0]?.problem?.urgency, 'now');
});

test("one of the installation's own short-lived certificates is a problem only once its renewal is overdue", () => {
  const check = (daysLeft: number) => {
    const certificates = [
      { name: 'NATS', is_ca: false, ends_at_ms: inDays(daysLeft), lifetime_ms: 6 * DAY_MS },
    ];
    return checkOwnCertificates([{ certificates }])[0]?.problem?.urgency;
  };
  assert.deepEqual([check(2), check(1), check(0.5), check(-1)], [undefined, 'soon', 'now', 'now']);
});

test('a long-lived certificate of the installation is urgent in its last week', () => {
  const check = (daysLeft: number) => {
    const certificates = [
      { name: 'ca', is_ca: true, ends_at_ms: inDays(daysLeft), lifetime_ms: 3650 * DAY_MS },
    ];
    return checkOwnCertificates([{ certificates }])[0]?.problem?.urgency;
  };
  assert.deepEqual([check(15), check(8), check(6)], [undefined, 'soon', 'now']);
});

test('a rotation that has been unfinished for an hour is a warning, unless it is meant to wait', () => {
  const buildUnmetCondition = (type: string, reason: string, hours: number) => {
    const since = new Date(inDays(-hours / 24)).toISOString();
    return { type, status: 'False', reason, message: '', since } as const;
  };
  const check = (...conditions: ReturnType<typeof buildUnmetCondition>[]) =>
    checkTlsRotation({ name: 'common', conditions }).problem?.urgency;
  assert.equal(check(buildUnmetCondition('Ready', 'RollingOut', 2)), 'soon');
  assert.equal(check(buildUnmetCondition('Ready', 'RollingOut', 0)), undefined);
  assert.equal(check(buildUnmetCondition('Ready', 'Paused', 2)), undefined);
  assert.equal(check(buildUnmetCondition('Ready', 'SourceNotYetValid', 2)), undefined);
  const afterWaiting = (hours: number) =>
    check(
      buildUnmetCondition('Ready', 'RollingOut', 48),
      buildUnmetCondition('APIServersRotated', 'RollingOut', hours),
    );
  assert.deepEqual([afterWaiting(0), afterWaiting(2)], [undefined, 'soon']);
});
