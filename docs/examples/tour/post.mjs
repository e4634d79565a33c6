/** Sends a POST request to the Colonnade at COLONNADE_URL, and returns the response's JSON, if there is any. */
export async function post(path, token, body) {
  const response = await fetch(`${process.env.COLONNADE_URL}${path}`, {
    method: 'POST',
    headers: { authorization: `Bearer ${token}`, ...(body && { 'content-type': 'application/json' }) },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`POST ${path} returned ${response.status}: ${text}`);
  return text === '' ? undefined : JSON.parse(text);
}
