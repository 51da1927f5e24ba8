using System.Text;
using System.Text.Json.Nodes;

namespace Loom.Server.Demo;

/// <summary>
/// Generates the demo's documents, which are JSON of 200 B to 20 kB. They imitate what the provisioning servers in the
/// product's story stored: a cluster is built by tasks that set up nodes.
/// </summary>
internal static class DemoDocuments
{
    private static readonly string[] Services =
    [
        "nginx",
        "postgresql",
        "haproxy",
        "kafka",
        "zookeeper",
        "redis",
        "hadoop-namenode",
        "hadoop-datanode",
    ];

    public static byte[] Cluster(string id, string tenant, string owner, Random random) =>
        Serialize(
            new JsonObject
            {
                ["id"] = id,
                ["tenant"] = tenant,
                ["owner"] = owner,
                ["provider"] = "rackspace",
                ["services"] = Words(
                    Enumerable
                        .Range(0, 2 + random.Next(4))
                        .Select(_ => Services[random.Next(Services.Length)])
                        .Distinct()
                ),
                ["expireTime"] = 0,
                ["config"] = Filler(random, ClusterBytes(random)),
            }
        );

    public static byte[] Session(string user, Random random) =>
        Serialize(new JsonObject { ["user"] = user, ["recent"] = Filler(random, 200 + random.Next(300)) });

    public static byte[] Task(string id, string cluster, string status, string worker, int attempt) =>
        Serialize(
            new JsonObject
            {
                ["id"] = id,
                ["cluster"] = cluster,
                ["action"] = "INSTALL",
                ["status"] = status,
                ["worker"] = worker,
                ["attempt"] = attempt,
                ["config"] = new JsonObject
                {
                    ["sshUser"] = "root",
                    ["hostname"] = id + ".local",
                    ["flavor"] = "medium",
                    ["image"] = "debian-12",
                },
            }
        );

    public static byte[] Node(string id, string cluster, string status, Random random) =>
        Serialize(
            new JsonObject
            {
                ["id"] = id,
                ["cluster"] = cluster,
                ["status"] = status,
                ["hostname"] = id + ".local",
                ["ip"] = $"10.{random.Next(256)}.{random.Next(256)}.{random.Next(256)}",
                ["actions"] = Filler(random, 200 + random.Next(1500)),
            }
        );

    /// <summary>
    /// Returns a random size for a cluster's document: usually about a kilobyte, and now and then up to 20 kB.
    /// </summary>
    private static int ClusterBytes(Random random) =>
        random.Next(20) == 0 ? 10_000 + random.Next(9_500) : 300 + random.Next(1_700);

    private static string Filler(Random random, int bytes)
    {
        StringBuilder text = new(bytes);
        while (text.Length < bytes)
        {
            text.Append(Services[random.Next(Services.Length)]).Append('=').Append(random.Next()).Append(';');
        }

        return text.ToString(0, bytes);
    }

    private static JsonArray Words(IEnumerable<string> words) => new([.. words.Select(word => JsonValue.Create(word))]);

    private static byte[] Serialize(JsonObject document) => Encoding.UTF8.GetBytes(document.ToJsonString());
}
