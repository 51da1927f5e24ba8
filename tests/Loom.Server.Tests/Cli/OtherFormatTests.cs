using System.Buffers.Binary;
using System.Security.Cryptography;
using Loom.Platform;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: intact files of another format are refused in one sentence. They are no damage, and do not change.</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class OtherFormatTests
{
    private string root = "";

    private string Data => Path.Combine(root, "data");

    private string Backup => Path.Combine(root, "backup");

    [SetUp]
    public async Task WriteDirectoryAndBackup()
    {
        root = Directory.CreateTempSubdirectory("loom-format-").FullName;
        await using (LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = Data }))
        {
            await store.PutAsync("k"u8.ToArray(), "v"u8.ToArray());
            await using Stream backup = await store.Maintenance.OpenBackupAsync();
            await LoomBackup.SaveAsync(backup, Backup);
        }
    }

    [TearDown]
    public void RemoveRoot() => Directory.Delete(root, recursive: true);

    /// <summary>A member with peers would put a damaged directory aside.</summary>
    [Test]
    public async Task A_directory_is_refused_and_stays_as_it_is(
        [Values("cluster", "starts", "raft/synced", "raft/*.log", "raft/applied", "records/checkpoint-*")] string files,
        [Values("older", "newer")] string age
    )
    {
        foreach (string path in Directory.EnumerateFiles(Data, files))
        {
            ChangeFormat(path, age == "older" ? (byte)0 : (byte)99);
        }

        File.WriteAllText(Path.Combine(Data, "loom-version"), "7.7.7\n");
        List<string> before = MemberFiles.Describe(Data);
        string refusal = age == "older" ? "older than Loom 0.9 wrote it" : "Loom 7.7.7 wrote it. Use that version";

        string members = $"default=http://127.0.0.1:{FreePorts.Take()},b=http://127.0.0.1:{FreePorts.Take()}";
        using WatchedProcess serve = NodeProgram.Serve(
            root,
            ["--data-dir", Data, "--listen-client-urls", "http://127.0.0.1:0", "--initial-cluster", members]
        );
        await Wait.UntilAsync(() => !serve.IsRunning && serve.Tail().Contains(refusal, StringComparison.Ordinal));
        foreach (string verb in (string[])["verify", "recover"])
        {
            CommandRun run = await CommandRun.OfAsync(verb, Data);
            Assert.That(run.Code, Is.Not.Zero, verb);
            Assert.That(
                run.Output + run.Error,
                Does.Contain($"which is {age}").And.Contain(refusal).And.Not.Contain("damaged"),
                verb
            );
        }

        Assert.That(MemberFiles.Describe(Data), Is.EqualTo(before));
    }

    [Test]
    public async Task A_backup_is_refused_and_nothing_is_restored([Values(2, 4)] byte format)
    {
        byte[] bytes = File.ReadAllBytes(Backup);
        bytes[4] = format;
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(12), Crc32C.Continue(0, bytes.AsSpan(0, 12)));
        File.WriteAllBytes(Backup, bytes);
        string[] before = Files();

        foreach (
            string[] verb in (string[][])
                [
                    ["test"],
                    ["restore", "--data-dir", Path.Combine(root, "new")],
                ]
        )
        {
            CommandRun run = await CommandRun.OfAsync(["backup", .. verb, Backup]);
            Assert.That(run.Code, Is.Not.Zero);
            Assert.That(
                run.Error,
                Does.Contain($"has format {format}").And.Contain("than format 3").And.Not.Contain("damaged")
            );
        }

        Assert.That(Files(), Is.EqualTo(before));
    }

    /// <summary>Each file has its format at byte 4, and its checksum where its class draws it.</summary>
    private static void ChangeFormat(string path, byte format)
    {
        byte[] bytes = File.ReadAllBytes(path);
        bytes[4] = format;
        if (path.EndsWith(".log", StringComparison.Ordinal))
        {
            BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(52), Crc32C.Continue(0, bytes.AsSpan(0, 52)));
        }
        else if (Path.GetFileName(path) == "synced")
        {
            ReadOnlySpan<byte> outline = bytes.AsSpan(52, BinaryPrimitives.ReadUInt16LittleEndian(bytes.AsSpan(6)));
            uint checksum = Crc32C.Continue(Crc32C.Continue(0, bytes.AsSpan(0, 48)), outline);
            BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(48), checksum);
        }
        else
        {
            BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Crc32C.OfHeader(bytes));
        }

        File.WriteAllBytes(path, bytes);
    }

    private string[] Files() =>
        [
            .. Directory
                .EnumerateFiles(root, "*", SearchOption.AllDirectories)
                .Order(StringComparer.Ordinal)
                .Select(file => $"{file} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))}"),
        ];
}
