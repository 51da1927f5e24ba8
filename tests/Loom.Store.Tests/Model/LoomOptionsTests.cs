using System.Globalization;
using System.Text;
using Loom.Raft.Options;
using Loom.Store.Options;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Model;

/// <summary>
/// Goal: default, bounds and help of an option stand in one table, and whatever users read says the same.
/// LOOM_RECORD=DIRECTORY writes the page of options as it should be.
/// </summary>
internal sealed class LoomOptionsTests
{
    private static readonly OptionEntry[] Options =
    [
        .. OptionProperties.In(typeof(RaftOptionTable)).Where(entry => entry != RaftOptionTable.MaxProposalBytes),
        .. OptionProperties.In(typeof(StoreOptionTable)),
    ];

    [Test]
    public void Properties_their_comments_and_their_checks_say_what_the_tables_say()
    {
        List<string> differences = OptionProperties.Differences<LoomOptions>(Options, options => options.Errors());
        Assert.That(differences, Is.Empty, string.Join('\n', differences));
    }

    [Test]
    public void The_page_of_options_is_the_tables()
    {
        string page = Page();
        if (Environment.GetEnvironmentVariable("LOOM_RECORD") is { Length: > 0 } directory)
        {
            File.WriteAllText(Path.Combine(directory, "options.md"), page);
        }

        Assert.That(
            File.ReadAllText(Path.Combine(TestRun.Repository, "docs", "reference", "options.md")),
            Is.EqualTo(page)
        );
    }

    private static string Page()
    {
        StringBuilder text = new(
            "# Options of the library\n\nThe properties of `LoomOptions`, which are also the keys of [configuration](../embed/settings.md). A node has flags for most of them: [flags.md](flags.md). Some give only the first value of a [setting of the cluster](../operate/change-settings.md). Made from `RaftOptionTable` and `StoreOptionTable`.\n\nConfiguration takes durations as `5s`, `100ms` or `00:00:05`, and bytes as a plain number.\n\n| option | default | allowed | what it is |\n|---|---|---|---|\n"
        );
        foreach (OptionEntry entry in Options)
        {
            text.Append(
                CultureInfo.InvariantCulture,
                $"| `{entry.Name}` | {entry.DefaultText} | {entry.Bounds} | {entry.Help} |\n"
            );
        }

        return text.ToString();
    }
}
