using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Storage;

/// <summary>A start reads hints in the place of old record files. No damage may go unseen for that (decision 0005).</summary>
[Category(Tier.Slow)]
internal sealed class HintTests
{
    private const int Keys = 400;
    private const int ValueBytes = 64 << 10;
    private const int FileBytes = 4 << 20;

    private static readonly RecordStoreOptions Scrubbing = CheckpointDirectory.Small with
    {
        FirstScrubMilliseconds = 0,
        ScrubBytesPerSecond = int.MaxValue,
    };

    private string root = "";

    [SetUp]
    public void SetUp() => root = Directory.CreateTempSubdirectory("loom-hints-").FullName;

    [TearDown]
    public void TearDown() => Directory.Delete(root, recursive: true);

    [Test]
    public void A_start_from_hints_gives_the_state_with_its_history_leases_and_pieces()
    {
        List<string> responses;
        using (CheckpointDirectory live = new(root))
        {
            live.ApplyMixed(600);
            live.Apply(CommandWriter.Encode(new LeaseGrantCommand(7, 60)));
            live.Apply(
                CommandWriter.Encode(new PutCommand(new("leased"u8.ToArray(), new byte[3 << 20]) { Lease = 7 }))
            );
            responses = Fill(live);
        }

        // Were the first file read, the start would refuse it. Were its hints wrong, the start would read it.
        byte[] whole = File.ReadAllBytes(PathOf("hlog.log.0"));
        File.WriteAllBytes(PathOf("hlog.log.0"), new byte[FileBytes]);
        using CheckpointDirectory again = new(root);
        Assert.That(again.Opened, Is.Not.Null);
        Overwrite("hlog.log.0", 0, whole);
        Assert.That(again.Answers(), Is.EqualTo(responses));
        Assert.That(again.Machine.Index.TryFind("leased"u8, again.Machine.Revision, out _));
        again.Apply(CommandWriter.Encode(new LeaseRevokeCommand(7)));
        Assert.That(again.Machine.Index.TryFind("leased"u8, again.Machine.Revision, out _), Is.False);
    }

    [Test]
    public void A_read_refuses_a_damaged_record_and_the_next_start_refuses_its_file()
    {
        Fill();
        Overwrite("hlog.log.0", 1000, "damage"u8);
        using (CheckpointDirectory again = new(root))
        {
            Assert.That(again.Records.Damage, Is.Null);
            Assert.That(
                () => again.Records.TryRead(new(2, 0), out _),
                Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.Corruption)
            );
            Assert.That(again.Records.Damage, Does.Contain("hlog.log.0 is damaged at offset 64"));
            Assert.That(again.Records.TryRead(new(3, 0), out _), "its neighbour is served");
        }

        RequireRefused("hlog.log.0");
    }

    [Test]
    public void A_member_that_is_alone_starts_again_and_serves_its_other_records()
    {
        Fill();
        Overwrite("hlog.log.0", 1000, "damage"u8);
        for (int start = 0; start < 2; start++)
        {
            using CheckpointDirectory again = new(root, options: Scrubbing with { IsAlone = () => true });
            Assert.That(again.Opened, Is.Not.Null);
            Assert.That(() => again.Records.TryRead(new(2, 0), out _), Throws.InstanceOf<LoomException>());
            Assert.That(again.Records.Damage, Does.Contain("do not restart it yet"));
            Assert.That(again.Records.TryRead(new(3, 0), out _));
        }
    }

    [Test]
    public void An_inspection_finds_damage_behind_hints_and_says_that_a_start_would_not()
    {
        Fill();
        Overwrite("hlog.log.0", 1000, "damage"u8);
        CheckpointFiles files = new(root);
        CheckpointFile newest = files.Read(files.List()[0]);
        CheckpointReport report = new CheckpointInspector(root, newest.ClusterId, newest.Member).Run()[0];
        Assert.That(report.Damage, Does.Contain("hlog.log.0 is damaged at offset 64").And.Contain("delete hints.*"));
        Assert.That(report.HasHints);
    }

    [TestCase(1000, 1, TestName = "The scrub finds a changed value")]
    [TestCase(64 + 24, 4, TestName = "The scrub finds a changed length")]
    [TestCase(-1, 0, TestName = "The scrub finds zeros in the place of the last record of a page")]
    public void The_scrub_finds_damage_that_no_read_meets(int at, int bytes)
    {
        Fill();
        byte[] whole = File.ReadAllBytes(PathOf("hlog.log.0"));
        if (at < 0)
        {
            at = whole.AsSpan().LastIndexOf("key-0"u8) - RecordCodec.HeaderBytes - LoggedRecord.RecordOffset;
            Overwrite("hlog.log.0", at, new byte[FileBytes - at]);
        }

        Overwrite("hlog.log.0", at, [.. whole.Skip(at).Take(bytes).Select(one => (byte)~one)]);
        List<string> told = [];
        using (CheckpointDirectory again = new(root, options: Scrubbing with { OnDamage = told.Add }))
        {
            Assert.That(() => again.Records.Scrub.Rounds, Is.Positive.After(60_000, 5));
            Assert.That(told, Has.One.Contains("hlog.log.0"));
            again.Put(0);
            Assert.That(again.Fault, Is.Null, "the member goes on");
        }

        RequireRefused("");
    }

    [Test]
    public void The_scrub_finds_nothing_while_space_is_given_back()
    {
        using CheckpointDirectory live = new(root, options: Scrubbing with { ScrubMilliseconds = 1 });
        while (live.Records.Device.Files.FirstAddress < 8 * FileBytes)
        {
            live.Overwrite(Keys / 2, 1, ValueBytes);
            live.Compact(live.Machine.Revision);
            while (live.Machine.Trimming.Step(1000)) { }
        }

        Assert.That((live.Records.Damage, live.Fault), Is.EqualTo(((string?)null, (Exception?)null)));
        Assert.That(live.Records.Scrub.Rounds, Is.Positive);
        Assert.That(() => File.Exists(PathOf("hints.0")), Is.False.After(60_000, 5));
    }

    [Test]
    public void Hints_that_are_damaged_cut_or_swapped_change_nothing_and_are_written_again()
    {
        List<string> responses = Fill();
        byte[] whole = File.ReadAllBytes(PathOf("hints.0"));
        for (int bit = 0; bit < whole.Length * 8; bit++)
        {
            byte[] bytes = [.. whole];
            bytes[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.That(HintCodec.Covers(bytes, 64, FileBytes), Is.False, $"bit {bit}");
        }

        foreach (byte[] wrong in (byte[][])[whole[..^1], [], File.ReadAllBytes(PathOf("hints.1")), OfOtherRecords()])
        {
            File.WriteAllBytes(PathOf("hints.0"), wrong);
            using CheckpointDirectory again = new(root, options: Scrubbing);
            Assert.That(again.Answers(), Is.EqualTo(responses));
            Assert.That(() => again.Records.Scrub.Rounds, Is.Positive.After(60_000, 5));
            Assert.That(File.ReadAllBytes(PathOf("hints.0")), Is.EqualTo(whole));
            Assert.That(again.Records.Damage, Is.Null);
        }

        static byte[] OfOtherRecords()
        {
            HintCodec codec = new();
            codec.Begin(0, FileBytes);
            codec.Add(64, new(2, 0), new("other"u8, false, 2, 1, 0), new(1, 40));
            return codec.Complete().ToArray();
        }
    }

    [TestCase(0)]
    [TestCase(FileBytes - 1)]
    public void A_record_file_that_is_cut_is_found_at_the_start(int bytes)
    {
        Fill();
        File.WriteAllBytes(PathOf("hlog.log.1"), File.ReadAllBytes(PathOf("hlog.log.1"))[..bytes]);
        RequireRefused("hlog.log.1");
    }

    // Behind the older checkpoint other records will be written, perhaps at other addresses.
    [Test]
    public void Hints_behind_the_checkpoint_that_is_opened_are_deleted()
    {
        using (CheckpointDirectory live = new(root))
        {
            live.Overwrite(70, 1, ValueBytes);
            Fill(live);
            File.Delete(live.Directory.Files.PathOf(new(live.Index)));
        }

        using CheckpointDirectory again = new(root);
        Assert.That(again.Index, Is.EqualTo(70));
        Assert.That(Directory.GetFiles(PathOf(""), "hints.*"), Is.EqualTo([PathOf("hints.0")]));
    }

    private string PathOf(string name) => Path.Combine(root, "g-1", name);

    private List<string> Fill()
    {
        using CheckpointDirectory live = new(root);
        return Fill(live);
    }

    /// <summary>So much that the first three files have left the memory, and have their hints.</summary>
    private List<string> Fill(CheckpointDirectory live)
    {
        live.Overwrite(Keys, 1, ValueBytes);
        Assert.That(() => File.Exists(PathOf("hints.2")), Is.True.After(60_000, 5));
        return live.Answers();
    }

    private void Overwrite(string name, int at, ReadOnlySpan<byte> bytes)
    {
        using FileStream file = new(PathOf(name), FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        file.Position = at;
        file.Write(bytes);
    }

    private void RequireRefused(string file) =>
        Assert.That(
            () => new CheckpointDirectory(root, CheckpointDirectory.Origin(logBase: 1)),
            Throws.InstanceOf<SnapshotNeededException>().With.Message.Contains(file)
        );
}
