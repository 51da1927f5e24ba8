using System.IO.Hashing;
using System.Reflection;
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
        string[] messages = [.. GoldenPeerMessages.Lines(), .. GoldenPeerCalls.Lines()];
        IEnumerable<string> definition = messages
            .Concat(FieldsOf(messages))
            .Where(line => !line.StartsWith(prefix, StringComparison.Ordinal))
            .Concat(Directory.Exists(logs) ? Directory.EnumerateFiles(logs).SelectMany(File.ReadLines) : [])
            .Order(StringComparer.Ordinal);
        ulong computed = XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(string.Join('\n', definition)));

        Assert.That(
            GoldenPeerMessages.FingerprintLine(FeatureLevel.Latest),
            Is.EqualTo(released ?? $"{prefix}{computed:x16}"),
            "A message between members or a golden log has changed. Make sure that a cluster at an earlier level never sends the new form. Then put the expected value into FeatureLevel.FingerprintOf."
        );
    }

    /// <summary>
    /// Returns the properties of the messages, and of the records in them. A field that is sent only when it is set changes
    /// no sample's bytes, but an older member cannot read it.
    /// </summary>
    private static IEnumerable<string> FieldsOf(string[] lines)
    {
        HashSet<string> names = [.. lines.Select(line => line.Split(' ')[0])];
        Assembly engine = typeof(FeatureLevel).Assembly;
        Queue<Type> waiting = new(engine.GetTypes().Where(type => names.Contains(type.Name)));
        HashSet<Type> seen = [.. waiting];
        while (waiting.TryDequeue(out Type? message))
        {
            foreach (PropertyInfo field in message.GetProperties().Where(property => property.CanWrite))
            {
                yield return $"{message.Name}.{field.Name}";
                Type type = field.PropertyType;
                foreach (Type part in type.GenericTypeArguments.Append(type.GetElementType() ?? type))
                {
                    if (part.Assembly == engine && seen.Add(part))
                    {
                        waiting.Enqueue(part);
                    }
                }
            }
        }
    }
}
