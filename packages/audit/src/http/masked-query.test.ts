import assert from 'node:assert/strict';
import { test } from 'node:test';
import { maskSearchText } from './masked-query.ts';

test('a URL keeps its filters and options, but loses the text that was searched for', () => {
  for (const [url, masked = url] of [
    ['/minions?master=m1&search=hunter%262&limit=5', '/minions?master=m1&search=*******&limit=5'],
    ['/services/shop/events?s%65arch=a=b&search=c', '/services/shop/events?s%65arch=*******&search=*******'],
    ['/events?match=hunter2', '/events?match=*******'],
    ['/history/deleted?name=hunter2', '/history/deleted?name=*******'],
    ['/audit?name=hunter2&user=ann&limit=5', '/audit?name=*******&user=*******&limit=5'],
    [
      '/identity/token?client_id=shop&client_secret=k',
      '/identity/token?client_id=shop&client_secret=*******',
    ],
    ['/events?access_token=t', '/events?access_token=*******'],
    ['/minions?search&&search=&%'],
    ['/explain?master=m1&minion_id=web-1'],
    ['/minions'],
  ] as [string, string?][])
    assert.equal(maskSearchText(url), masked);
});
