using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Storage;

/// <summary>Indexed values stay as long as their record's version does, and no longer (rules X6, S9 and S11).</summary>
[Category(Tier.Slow)]
internal sealed class TailTests
{
    private LoomOptions options = null!;
    private LoomStore store = null!;

    private LoomMap<int, User> Plain => store.Map<int, User>("users");

    private LoomIndex ByEmail => AddEmailIndex(Plain);

    [SetUp]
    public async Task OpenAsync()
    {
        options = new()
        {
            DataDirectory = Directory.CreateTempSubdirectory("loom-tails-").FullName,
            RecordMemoryBytes = 16 << 20,
            MaxRequestBytes = 8 << 20,
        };
        store = await LoomStore.OpenAsync(options);
    }

    [TearDown]
    public async Task CloseAsync()
    {
        await store.DisposeAsync();
        Directory.Delete(options.DataDirectory, recursive: true);
    }

    [Test]
    public async Task A_record_in_pieces_and_a_damaged_one_keep_their_entries_and_the_latter_stops_only_a_build()
    {
        await ByEmail.RebuildAsync();
        await Plain.PutAsync(1, new("damaged", new string('x', 10_000)));
        await Plain.PutAsync(2, new("large", new string('x', 3 << 20)));
        await DamageFirstRecordAsync();
        await store.DisposeAsync();
        store = await LoomStore.OpenAsync(options);

        LoomMap<int, User> users = Plain;
        AddEmailIndex(users);
        List<User> found = await users.Where(user => user.Email == "large").ListThroughAsync("email");
        Assert.That(found.Single().Notes, Has.Length.EqualTo(3 << 20));
        await Assert.ThatAsync(() => Plain.PutAsync(3, new("damaged", "")), Throws.TypeOf<UniqueViolationException>());

        await store.ApplyAsync(RawIndexes.OfTags("users", "members", new(TermKind.Length, RawIndexes.Tag)));
        await Wait.UntilAsync(() => store.IndexesOf("users")[1].Problem is not null);
        Assert.That(store.IndexesOf("users")[1].Problem, Does.Contain($"users/r/{1:d20}").And.Contain("delete it"));
        await Plain.DeleteAsync(1);
        await Plain.PutAsync(3, new("damaged", ""));
        await Wait.UntilAsync(() => store.IndexesOf("users")[1].IsBuilt);
    }

    [Test]
    public async Task A_damaged_record_in_the_scan_of_a_build_stops_it_at_that_record()
    {
        await Plain.PutAsync(1, new("damaged", new string('x', 10_000)));
        await Plain.LoadAsync(
            Enumerable.Range(-2000, 4000).Where(key => key != 1).Select(key => new User($"{key}", "")),
            user => int.Parse(user.Email!, System.Globalization.CultureInfo.InvariantCulture)
        );
        await DamageFirstRecordAsync();
        await store.DisposeAsync();
        store = await LoomStore.OpenAsync(options);

        await Assert.ThatAsync(
            () => ByEmail.RebuildAsync(),
            Throws.InstanceOf<LoomException>().With.Message.Contains($"first record from \"users/r/{1:d20}")
        );
        await Plain.DeleteAsync(1);
        await Wait.UntilAsync(() => store.IndexesOf("users")[0].IsBuilt);
        Assert.That(
            store.Range(RawIndexes.EntriesOf("users", store.IndexesOf("users")[0].Id)).TotalCount,
            Is.EqualTo(3999)
        );
    }

    [TestCase(true)]
    [TestCase(false, Category = Tier.Full)]
    public async Task An_erase_leaves_no_value_that_was_indexed(bool dropsFirst)
    {
        await Plain.PutAsync(1, new("secret-of-a-fill-key", ""));
        await ByEmail.RebuildAsync();
        await Plain.PutAsync(2, new("secret-of-a-tail", ""));
        Assert.That(await FilesWithSecretAsync(), Is.Not.Empty);
        if (dropsFirst)
        {
            await Plain.DropIndexAsync("email");
        }

        await Plain.PutAsync(1, new(null, ""));
        Revision last = await Plain.PutAsync(2, new(null, ""));
        await store.Replica.ProposeAsync(new CompactCommand(last.Number) { Erases = true }, default);
        await Wait.UntilAsync(() => store.Replica.ErasedRevision >= last.Number);

        Assert.That(await FilesWithSecretAsync(), Is.Empty);
    }

    private async Task<string[]> FilesWithSecretAsync()
    {
        await store.DisposeAsync();
        string[] found = Array.FindAll(
            Directory.GetFiles(options.DataDirectory, "*", SearchOption.AllDirectories),
            file => File.ReadAllBytes(file).AsSpan().IndexOf("secret-of-"u8) >= 0
        );
        store = await LoomStore.OpenAsync(options);
        return found;
    }

    private static LoomIndex AddEmailIndex(LoomMap<int, User> users) =>
        users.AddIndex("email", user => user.Email, unique: true);

    private async Task DamageFirstRecordAsync()
    {
        for (int i = 0; i < 44; i++)
        {
            await store.PutAsync($"filler/{i}", new byte[1_000_000]);
        }

        FasterRecordStore records = (FasterRecordStore)store.Replica.Machine.Records;
        await Wait.UntilAsync(() => records.Scrub.Hinted > 32 << 20);
        using FileStream file = new(
            records.Device.FileName + ".0",
            FileMode.Open,
            FileAccess.Write,
            FileShare.ReadWrite
        );
        file.Position = 5000;
        file.Write("damage"u8);
    }

    internal sealed record User(string? Email, string Notes);
}
