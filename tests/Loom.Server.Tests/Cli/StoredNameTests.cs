using Loom.Platform;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: a name that another user has stored is only text, on the operator's terminal and in advice.</summary>
[TestFixture]
internal sealed class StoredNameTests : WithMaps
{
    private const string Bold = "big\e[1m\nshop";

    [Test]
    public async Task No_command_prints_the_control_codes_of_a_name([Values("plain", "table")] string output)
    {
        await AddMapAsync(Bold);

        CommandRun[] runs =
        [
            await MapAsync("list", "-o", output),
            await MapAsync("get", Bold, "missing", "-o", output),
        ];
        CommandRun indexes = await MapAsync("indexes", Bold, "-o", output);

        Assert.That(runs.Select(run => run.Output + run.Error), Has.All.Contains(@"big\x1b[1m\x0ashop"));
        Assert.That(runs.Append(indexes).SelectMany(run => run.Output + run.Error), Has.None.EqualTo('\e'));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Advice_can_be_pasted_into_a_shell([Values] bool hasControlCodes)
    {
        string name = hasControlCodes ? Bold : "ann's $shop";
        await AddMapAsync(name);
        string advice = (await MapAsync("drop-index", name, "missing")).Error.Split("hint: ")[1].Split(" shows")[0];
        using Shell shell = new(Node.Endpoint);
        await File.WriteAllTextAsync(shell.At("advice"), advice);

        CommandRun run = await shell.RunAsync($"bash {shell.At("advice")}");

        Assert.That(run.Output, Does.Contain("length"), run.Error);
    }

    [Test]
    public async Task A_shell_reads_each_quoted_word_as_its_text()
    {
        string[] names = ["", "plain/1", "a b", "ann's", "\"$HOME\"", "*", @"a\b", "Zoë\t'1", Bold];
        using Shell shell = new();
        await File.WriteAllTextAsync(shell.At("words"), $"printf '%s|' {string.Join(' ', names.Select(ShellWord.Of))}");

        CommandRun run = await shell.RunAsync($"bash {shell.At("words")}");

        Assert.That(run.Output.Split('|')[..^1], Is.EqualTo(names));
    }

    /// <summary>Stores a map with an index, and a record.</summary>
    private async Task AddMapAsync(string name)
    {
        LoomMap<string, string> map = new(Node.Store, name);
        map.AddIndex("length", text => text.Length);
        await map.PutAsync("a", "one");
    }
}
