using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Storage;

/// <summary>A start reads hints in the place of records. They may be damaged themselves (decision 0080).</summary>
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
                CommandWriter.Encode(
                    new PutCommand(new("leased"u8.ToArray(), new byte[3 << 20]) { Lease = new LeaseId(7) })
                )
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
    public void The_scrub_finds_nothing_while_space_is_given_back()
    {
        using CheckpointDirectory live = new(root, options: Scrubbing with { ScrubMilliseconds = 1 });
        while (live.Records.Device.Files.FirstAddress < 8 * FileBytes)
        {
            live.Overwrite(Keys / 2, 1, ValueBytes);
            live.Compact(live.Machine.Revision);
            while (live.Machine.Trimming.Step(1000)) { }
        }

        Assert.That(
            (live.Records.Damage.Repaired, live.Records.Damage.Warning, live.Fault),
            Is.EqualTo((0L, (string?)null, (Exception?)null))
        );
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
            Assert.That(BlocksOf(bytes), Has.Count.EqualTo(BlocksOf(whole).Count - 1), $"bit {bit}");
        }

        foreach (byte[] wrong in (byte[][])[whole[..^1], [], File.ReadAllBytes(PathOf("hints.1")), OfOtherRecords()])
        {
            File.WriteAllBytes(PathOf("hints.0"), wrong);
            using CheckpointDirectory again = new(root, options: Scrubbing);
            Assert.That(again.Answers(), Is.EqualTo(responses));
            Assert.That(() => again.Records.Scrub.Rounds, Is.Positive.After(60_000, 5));
            Assert.That(
                BlocksOf(File.ReadAllBytes(PathOf("hints.0")))
                    .Where(block => block.From < FileBytes)
                    .Sum(block => block.Until - block.From),
                Is.EqualTo(FileBytes - 64)
            );
            Assert.That(again.Records.Damage.Repaired, Is.Zero);
        }

        static byte[] OfOtherRecords()
        {
            HintCodec codec = new();
            codec.Begin(64);
            codec.Add(64, new(2, 0), new("other"u8, false, 2, 1, 0), new(1, 40));
            codec.End(FileBytes);
            return codec.Blocks.ToArray();
        }
    }

    [Test]
    public void A_record_that_is_damaged_together_with_its_hints_is_found_at_the_start()
    {
        Fill();
        Overwrite("hlog.log.1", 1000, "damage"u8);
        Overwrite("hints.1", 40, "damage"u8);
        RequireRefused("hlog.log.1");
        Assert.That(File.Exists(PathOf("hints.2")), "the other hints stay");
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
        IEnumerable<HintPlace> blocks = Directory
            .GetFiles(PathOf(""), "hints.*")
            .SelectMany(file => BlocksOf(File.ReadAllBytes(file)));
        Assert.That(blocks.Max(block => block.Until), Is.EqualTo(again.Records.SizeBytes));
    }

    private static List<HintPlace> BlocksOf(byte[] file)
    {
        using HintReader reader = new(new MemoryStream(file));
        return reader.FindBlocks();
    }

    private string PathOf(string name) => Path.Combine(root, "g-1", name);

    private List<string> Fill()
    {
        using CheckpointDirectory live = new(root);
        return Fill(live);
    }

    /// <summary>So much that the first three files have left the memory. All have their hints.</summary>
    private static List<string> Fill(CheckpointDirectory live)
    {
        live.Overwrite(Keys, 1, ValueBytes);
        Assert.That(() => live.Records.Scrub.Hinted == live.Records.SizeBytes, Is.True.After(60_000, 5));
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
