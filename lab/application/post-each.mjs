// Posts each JSON body to one URL, some at a time, and prints the answers as a JSON list.
// Usage: post-each.mjs URL TOKEN BODY…

const [url, token, ...bodies] = process.argv.slice(2);
const atOnce = 4;
const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
const waiting = bodies.entries();
const answers = [];

async function postSome() {
  for (const [at, body] of waiting)
    answers[at] = await (await fetch(url, { method: 'POST', headers, body })).json();
}

await Promise.all(Array.from({ length: atOnce }, postSome));
process.stdout.write(JSON.stringify(answers));
