using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;
using Loom.Raft;
using Loom.Server.Configuration;

namespace Loom.Server.Tests.Configuration;

/// <summary>
/// Goal: who embeds the library is told which of its options to change, not only a flag of a command line that there is
/// not. Method: all texts in the two assemblies.
/// </summary>
[TestFixture]
internal sealed class LibraryMessagesTests
{
    [TestCase(typeof(ILoomReplica))]
    [TestCase(typeof(IRaftNode))]
    public void A_message_that_names_a_flag_names_the_option_as_well(Type type)
    {
        string[] flags = [.. SettingTable.All.Select(setting => setting.Name)];
        string[] texts =
        [
            .. TextsOf(type.Assembly)
                .Where(text =>
                    Regex.Matches(text, "--([a-z][a-z-]+)").Any(found => flags.Contains(found.Groups[1].Value))
                ),
        ];
        Assert.That(texts, Is.Not.Empty);
        Assert.That(texts.Where(text => !text.Contains("LoomOptions.", StringComparison.Ordinal)), Is.Empty);
    }

    private static List<string> TextsOf(Assembly assembly)
    {
        using PEReader file = new(File.OpenRead(assembly.Location));
        MetadataReader metadata = file.GetMetadataReader();
        List<string> texts = [];
        for (UserStringHandle at = MetadataTokens.UserStringHandle(1); !at.IsNil; at = metadata.GetNextHandle(at))
        {
            texts.Add(metadata.GetUserString(at));
        }

        return texts;
    }
}
