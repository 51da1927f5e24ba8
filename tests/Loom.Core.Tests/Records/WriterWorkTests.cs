using System.Globalization;
using System.Text;
using Loom.Core.Model;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>A writer leaves to the store what the store does anyway, and the results stay the same.</summary>
[Needs(Need.OwnStore)]
internal sealed class WriterWorkTests
{
    /// <summary>Keys and tails on disk have these bytes.</summary>
    [Test]
    public void Times_and_guids_keep_their_stored_form()
    {
        Random random = new(1);
        long[] edges = [0, 1, TimeSpan.TicksPerSecond, TimeSpan.TicksPerDay, DateTime.MaxValue.Ticks];
        foreach (
            long ticks in edges.Concat(Enumerable.Range(0, 1000).Select(_ => random.NextInt64(DateTime.MaxValue.Ticks)))
        )
        {
            DateTime time = new(ticks);
            string stored = time.ToString("yyyy-MM-dd'T'HH:mm:ss.fffffff'Z'", CultureInfo.InvariantCulture);
            Assert.That(Encoding.UTF8.GetString(StoredScalars.WriteIndexed(Scalar.Of(time))), Is.EqualTo(stored));
            Assert.That(KeyPart.Write(typeof(DateTime), time), Is.EqualTo(stored));
            Assert.That(KeyPart.Write(typeof(DateTime), new DateTime(ticks, DateTimeKind.Utc)), Is.EqualTo(stored));
            Assert.That(
                KeyPart.Write(typeof(DateTimeOffset), new DateTimeOffset(ticks, TimeSpan.Zero)),
                Is.EqualTo(stored)
            );

            Guid id = new(random.GetHexString(32));
            Assert.That(
                Encoding.UTF8.GetString(StoredScalars.WriteIndexed(Scalar.Of(id))),
                Is.EqualTo(id.ToString("D"))
            );
        }

        DateTimeOffset noon = new(2026, 1, 2, 14, 0, 0, TimeSpan.FromHours(2));
        Assert.That(KeyPart.Write(typeof(DateTimeOffset), noon), Is.EqualTo("2026-01-02T12:00:00.0000000Z"));
        Assert.That(KeyPart.Write(typeof(DateTime), noon.LocalDateTime), Is.EqualTo("2026-01-02T12:00:00.0000000Z"));
    }

    [Test]
    public async Task A_load_of_new_records_reads_nothing([Values] bool overwrite)
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        List<string> calls = [];
        LoomMap<int, User> map = new People(OtherProcess.Of(store, calls.Add)).Map;
        await map.PutAsync(0, new("first", 0));
        calls.Clear();

        await map.LoadAsync([new("ann", 1), new User("bob", 2)], user => user.Age, overwrite);

        Assert.That(calls, Is.EqualTo([nameof(store.TransactAsync)]));
    }

    [Test]
    public async Task Too_many_indexed_values_are_explained_with_their_record(
        [Values("put", "commit", "load")] string way
    )
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        LoomMap<int, int[]> map = new(store, "m");
        map.AddListIndex("tag", tags => tags);

        // Each number takes 22 bytes.
        int[] most = [.. Enumerable.Range(0, IndexValues.MaxBytes / 22)];
        await WriteAsync(1, most);
        await Assert.ThatAsync(
            () => WriteAsync(2, [.. most, -1]),
            Refused(LoomErrorCode.RequestTooLarge)
                .And.Message.Contains(RecordKey("m", 2))
                .And.Message.Contains("65,535")
        );

        Task WriteAsync(int key, int[] tags) =>
            way switch
            {
                "put" => map.PutAsync(key, tags),
                "commit" => store.CommitAsync(t => t.Put(map, key, tags)),
                _ => map.LoadAsync([tags], _ => key),
            };
    }

    [Test]
    public async Task Only_a_class_that_copies_its_fields_at_each_depth_needs_no_verifier()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        LoomMap<int, User> versioned = new(store, "m");
        versioned.Layout.SetVersion(2);

        Assert.That(ReadsAsStored<User>(), Is.True);
        Assert.That(ReadsAsStored<List<User>>(), Is.True);
        Assert.That(ReadsAsStored<WithCallback>(), Is.False);
        Assert.That(ReadsAsStored<Dictionary<string, WithCallback[]>>(), Is.False);
        Assert.That(ReadsAsStored<WithFormerType>(), Is.False);
        Assert.That(versioned.Layout.Indexes.ReadsAsStored(), Is.False);

        bool ReadsAsStored<T>() => new LoomMap<int, T>(store, "m").Layout.Indexes.ReadsAsStored();
    }

    internal sealed class WithCallback : System.Text.Json.Serialization.IJsonOnDeserialized
    {
        public string Name { get; set; } = "";

        public void OnDeserialized() => Name = Name.Trim();
    }

    internal sealed class WithFormerType
    {
        [LoomFormerType(typeof(int))]
        public long Count { get; set; }
    }
}
