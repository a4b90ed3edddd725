// A web endpoint that responds immediately with 202 and a status URL, while worker.mjs does the work. With a cluster running
// (`raftqueue dev`, or set RAFTQUEUE_SERVER), run these commands in this directory:
//
//   (cd ../../clients/typescript && npm ci && npm run build) && npm install
//   node server.mjs & node worker.mjs &
//   curl -i -X POST 'http://127.0.0.1:3000/thumbnails?file=cat.png'
//   curl http://127.0.0.1:3000/thumbnails/ID    # the Location of the previous response
import { createServer } from "node:http";
import { RaftQueue, RequestError } from "raftqueue";

const client = new RaftQueue();
const port = process.env.PORT ?? 3000;

async function createThumbnail(file) {
  if (!file) return { status: 400, body: { error: "The file parameter is required." } };
  // While a file's job is unfinished, a repeated request gets the same job. That also makes it safe to retry after a 503.
  const { id } = await client.enqueue("thumbnails", { type: "resize", payload: { file }, unique: { key: file }, maxAttempts: 5 });
  const statusUrl = `/thumbnails/${id}`;
  return { status: 202, headers: { Location: statusUrl }, body: { statusUrl } };
}

// Job ids can be guessed, so a real application also checks that the job belongs to the caller.
async function getThumbnail(id) {
  const job = await client.getJob(id);
  if (job?.queue !== "thumbnails") return { status: 404, body: { error: "There is no such thumbnail." } };
  return { status: 200, body: { state: job.state, progress: job.progress, result: job.result } };
}

async function route(request) {
  const { pathname, searchParams } = new URL(request.url, "http://localhost");
  const id = /^\/thumbnails\/(\w[\w.~-]*)$/.exec(pathname)?.[1];
  if (request.method === "POST" && pathname === "/thumbnails") return createThumbnail(searchParams.get("file"));
  if (request.method === "GET" && id) return getThumbnail(id);
  return { status: 404, body: { error: "Not found." } };
}

function describeFailure(error) {
  console.error(error);
  if (!(error instanceof RequestError)) return { status: 500, body: { error: "Internal error." } };
  if (error.code === "invalid_request") return { status: 400, body: { error: "The request is invalid." } };
  return { status: 503, headers: { "Retry-After": "5" }, body: { error: "Try again later." } };
}

createServer(async (request, response) => {
  const { status, headers, body } = await route(request).catch(describeFailure);
  response.writeHead(status, { "Content-Type": "application/json", ...headers }).end(JSON.stringify(body));
}).listen(port, "127.0.0.1", () => console.log(`Listening on http://127.0.0.1:${port}`));
