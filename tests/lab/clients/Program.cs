// One LoomClient for each datacenter reads, writes and watches, beside workload.py and on its keys.
//   Loom.Lab.Clients ENDPOINTS DATACENTERS HISTORY STOP-FILE SEED
// The last line is a JSON summary. Exit status: 0, or 1 if a client has broken a promise.
using System.Text.Json;
using Loom;
using Loom.Lab.Clients;

(string[] endpoints, string[] datacenters) = (args[0].Split(','), args[1].Split(','));
using History history = new(args[2]);
(string stopFile, int seed) = (args[3], int.Parse(args[4], null));

LoomClient[] clients =
[
    .. datacenters.Select(name => new LoomClient(new() { Endpoints = endpoints, Datacenter = name })),
];
Watcher[] watchers = [.. clients.Zip(datacenters, (client, name) => new Watcher(client, name, history))];
Worker[] workers =
[
    .. Enumerable
        .Range(0, clients.Length * 2)
        .Select(i => new Worker(
            clients[i / 2],
            $"client-{datacenters[i / 2]}",
            100 + i,
            new Random((seed * 1000) + i),
            history
        )),
];
await Task.WhenAll(workers.Select(worker => worker.RunAsync(() => File.Exists(stopFile))));
await Task.WhenAll(watchers.Select(watcher => watcher.FinishAsync()));
foreach (LoomClient client in clients)
{
    await client.DisposeAsync();
}

Console.WriteLine(
    JsonSerializer.Serialize(
        new
        {
            verdict = history.Violations.IsEmpty ? "ok" : "violation",
            violations = history.Violations.Take(20),
            outcomes = history.Outcomes,
            deduplicated = history.Deduplicated,
            watched = watchers.Select(watcher => watcher.Count),
        }
    )
);
return history.Violations.IsEmpty ? 0 : 1;
