using Loom.Store.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Storage;

#pragma warning disable CA1866 // The store evaluates these lambdas, and users write them this way.

/// <summary>
/// A query reads records that have left the memory in three ways: neighbors through one window, scattered ones from the
/// cache of the file system, and else many at a time from the disk (<see cref="VerifiedReads.ReadEach"/>).
/// </summary>
[Category(Tier.Slow)]
internal sealed class ColdQueryTests
{
    private const int Records = 1500;

    private readonly SortedDictionary<int, Note> model = [];
    private string directory = "";
    private LoomStore store = null!;
    private LoomMap<int, Note> notes = null!;
    private int diskReads;

    [OneTimeSetUp]
    public async Task OpenAsync()
    {
        directory = Directory.CreateTempSubdirectory("loom-cold-query-").FullName;
        store = await LoomStore.OpenAsync(
            new LoomOptions
            {
                DataDirectory = directory,
                RecordMemoryBytes = 16 << 20,
                MaxRequestBytes = 8 << 20,
            }
        );
        notes = store.Map<int, Note>("notes");
        notes.AddIndex("rank", note => note.Rank);

        // A few records are larger than the buffer of a step, and one is stored in pieces.
        await PutAsync(Enumerable.Range(0, Records), key => key % 100 == 50 ? 40_000 : 500);
        await PutAsync([700], _ => 3 << 20);

        // These lie far from their neighbors.
        await PutAsync(Enumerable.Range(1000, 200).Where(key => key % 9 == 0), _ => 600);
        for (int i = 0; i < 24; i++)
        {
            await store.PutAsync($"fill/{i}", new byte[1_000_000]);
        }

        // These are in memory, between records that are not.
        await PutAsync([3, 400, 401, 1499], _ => 700);
    }

    [OneTimeTearDown]
    public async Task CloseAsync()
    {
        await store.DisposeAsync();
        Directory.Delete(directory, recursive: true);
    }

    [Test]
    public async Task A_query_in_the_order_of_the_keys_finds_each_record([Values] bool isCached)
    {
        UseDisk(isCached);
        LoomQuery<Note> query = notes.Where(note => note.Text.EndsWith("7"));
        Note[] expected = [.. model.Values.Where(note => note.Text.EndsWith('7'))];

        Assert.That(await query.ToListAsync(), Is.EqualTo(expected));
        Assert.That(await query.Reverse().ToListAsync(), Is.EqualTo(Enumerable.Reverse(expected)));
        Assert.That(
            await notes.SumAsync(note => note.Text.Length),
            Is.EqualTo(model.Values.Sum(note => note.Text.Length))
        );
        Assert.That(diskReads, isCached ? Is.Zero : Is.Positive);
    }

    [Test]
    public async Task A_query_through_an_index_finds_each_record([Values] bool isCached)
    {
        UseDisk(isCached);
        Note[] expected = [.. model.Values.OrderBy(note => note.Rank)];

        Assert.That(await notes.OrderBy(note => note.Rank).ListThroughAsync("rank"), Is.EqualTo(expected));
        Assert.That(
            await notes.OrderByDescending(note => note.Rank).Take(5).ListThroughAsync("rank"),
            Is.EqualTo(Enumerable.Reverse(expected).Take(5))
        );
        Assert.That(diskReads, isCached ? Is.Zero : Is.GreaterThan(Records / 2));
    }

    /// <summary>With a hook before its reads, the disk acts as if the file system had nothing in its cache.</summary>
    private void UseDisk(bool isCached)
    {
        diskReads = 0;
        DiskReads disk = ((FasterRecordStore)store.Replica.Machine.Records).Disk;
        disk.BeforeRead = isCached ? null : () => Interlocked.Increment(ref diskReads);
    }

    private Task<Revision> PutAsync(IEnumerable<int> keys, Func<int, int> lengthOf) =>
        store.CommitAsync(t =>
        {
            foreach (int key in keys)
            {
                // The ranks are unique, and jump back and forth between the records.
                model[key] = new(Rank: key * 617 % Records, $"{key}".PadLeft(lengthOf(key), 'x'));
                t.Put(notes, key, model[key]);
            }
        });

    private sealed record Note(int Rank, string Text);
}
