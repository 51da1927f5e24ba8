using System.IO.Hashing;
using System.Text;
using Loom.Raft.Model;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Versions;

/// <summary>
/// Until a feature level is released, its messages and rules may change. Builds from before and after such a change must
/// refuse each other at the handshake, so the level's fingerprint must change too (rule N2).
/// </summary>
[Category(Tier.Slow)]
internal sealed class LevelFingerprintTests
{
    [Test]
    public void The_fingerprint_of_the_latest_level_covers_its_messages_and_golden_logs()
    {
        string tests = Path.Combine(TestRun.Repository, "tests");
        string prefix = $"FeatureLevel.{FeatureLevel.Latest} ";
        string? released = Directory
            .EnumerateFiles(
                Path.Combine(tests, "Loom.Scenarios", "Versions", "Golden"),
                "peer-messages.txt",
                SearchOption.AllDirectories
            )
            .SelectMany(File.ReadLines)
            .FirstOrDefault(line => line.StartsWith(prefix, StringComparison.Ordinal));

        string logs = Path.Combine(tests, "Loom.Store.Tests", "Golden", $"level-{FeatureLevel.Latest}");
        IEnumerable<string> definition = GoldenPeerMessages
            .Lines()
            .Concat(GoldenPeerCalls.Lines())
            .Where(line => !line.StartsWith(prefix, StringComparison.Ordinal))
            .Concat(Directory.Exists(logs) ? Directory.EnumerateFiles(logs).SelectMany(File.ReadLines) : [])
            .Order(StringComparer.Ordinal);
        ulong computed = XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(string.Join('\n', definition)));

        Assert.That(
            GoldenPeerMessages.FingerprintLine(FeatureLevel.Latest),
            Is.EqualTo(released ?? $"{prefix}{computed:x16}"),
            "Put the expected value into FeatureLevel.FingerprintOf."
        );
    }
}
