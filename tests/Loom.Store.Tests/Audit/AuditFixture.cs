using System.Text;
using NUnit.Framework;

namespace Loom.Store.Tests.Audit;

/// <summary>A directory for a real store with an audit feed, and short texts for its records.</summary>
internal abstract class AuditFixture
{
    protected string Root { get; private set; } = "";

    protected string Folder => Path.Combine(Root, "audit");

    [SetUp]
    public void CreateRoot() => Root = Directory.CreateTempSubdirectory("loom-audit-").FullName;

    [TearDown]
    public void DeleteRoot() => Directory.Delete(Root, recursive: true);

    protected static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    protected static async Task PutAsync(ILoomReplica store, params string[] keys)
    {
        foreach (string key in keys)
        {
            await store.PutAsync(Bytes(key), Bytes("a secret value"));
        }
    }

    /// <summary>Without the records of members: the leader writes them at a time of its own.</summary>
    protected static async Task<List<AuditRecord>> ReadAsync(ILoomReplica store, AuditQuery? query = null) =>
        (await ReadAllAsync(store, query)).FindAll(record => record.Operation != "members");

    protected static async Task<string> NextLineAsync(IAsyncEnumerator<AuditRecord> feed)
    {
        do
        {
            Assert.That(await feed.MoveNextAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(1)));
        } while (feed.Current.Operation == "members");
        return Line(feed.Current);
    }

    protected static async Task<List<AuditRecord>> ReadAllAsync(ILoomReplica store, AuditQuery? query = null)
    {
        List<AuditRecord> records = [];
        await foreach (AuditRecord record in store.Diagnostics.ReadAuditAsync(query))
        {
            records.Add(record);
        }

        return records;
    }

    protected static async Task<string[]> LinesAsync(ILoomReplica store, AuditQuery? query = null) =>
        [.. (await ReadAsync(store, query)).Select(Line)];

    /// <summary>"ann put +a", or "gap reason=snapshot".</summary>
    protected static string Line(AuditRecord record) =>
        string.Join(
            ' ',
            [
                .. record.IsGap ? (string[])[] : [record.User ?? record.Actor.ToString()],
                record.Operation,
                .. record.Details.Select(detail => $"{detail.Key}={detail.Value}"),
                .. record.WrittenKeys.Select(key => "+" + Encoding.UTF8.GetString(key.Span)),
                .. record.DeletedKeys.Select(key => "-" + Encoding.UTF8.GetString(key.Span)),
            ]
        );

    /// <summary>All that is the same on every member.</summary>
    protected static string Whole(AuditRecord record) =>
        $"{record.Cursor} {record.ClusterTime} {record.Revision} {Line(record)}";

    protected static void AssertRefused(Func<Task> call, LoomErrorCode code) =>
        Assert.That(call, Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(code));

    protected Task<LoomStore> OpenAsync(long retention = 64 << 20, long checkpointAfter = 100_000) =>
        LoomStore.OpenAsync(
            new LoomOptions
            {
                DataDirectory = Root,
                AuditRetentionBytes = retention,
                PasswordCost = 4,
                SnapshotCount = checkpointAfter,
                RequestTimeout = TimeSpan.FromMinutes(1),
            }
        );
}
