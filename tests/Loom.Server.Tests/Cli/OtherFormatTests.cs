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
        }

        await using TestNode node = await TestNode.StartAsync();
        await node.Store.PutAsync("k"u8.ToArray(), "v"u8.ToArray());
        Assert.That((await CommandRun.OfAsync("backup", "save", Backup, "--endpoints", node.Endpoint)).Code, Is.Zero);
    }

    [TearDown]
    public void RemoveRoot() => Directory.Delete(root, recursive: true);

    /// <summary>A member with peers would put a damaged directory aside.</summary>
    [Test]
    public async Task A_directory_is_refused_and_stays_as_it_is([Values(2, 4)] byte format)
    {
        string identity = Path.Combine(Data, "cluster");
        byte[] bytes = File.ReadAllBytes(identity);
        bytes[4] = format;
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Crc32C.OfHeader(bytes));
        File.WriteAllBytes(identity, bytes);
        string[] before = Files();
        string refusal =
            $"{identity} has format {format} and this version of Loom reads only 3, so nothing was changed: start the version that wrote it";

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
            Assert.That(run.Output + run.Error, Does.Contain(refusal).And.Not.Contain("damaged"), verb);
        }

        Assert.That(Files(), Is.EqualTo(before));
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
                Does.Contain($"has format {format}").And.Contain("only 3").And.Not.Contain("damaged")
            );
        }

        Assert.That(Files(), Is.EqualTo(before));
    }

    private string[] Files() =>
        [
            .. Directory
                .EnumerateFiles(root, "*", SearchOption.AllDirectories)
                .Order(StringComparer.Ordinal)
                .Select(file => $"{file} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))}"),
        ];
}
