using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>What the Tab key offers: asked of the program, and pressed in real shells.</summary>
internal sealed class CompletionTests
{
    [TestCase("mem", "member")]
    [TestCase("member re", "remove replace")]
    [TestCase("--endpoints member -q member li", "list")]
    [TestCase("get a --pre", "--prefix")]
    [TestCase("get a --endp", "--endpoints")]
    [TestCase("get a -o js", "json jsonl")]
    [TestCase("get a --output=t", "--output=table")]
    [TestCase("completion ", "bash fish zsh")]
    [TestCase("completion bash ", "")]
    [TestCase("serve --data-d", "--data-dir")]
    [TestCase("serve --endp", "")]
    [TestCase("backup ", "save list test restore key")]
    [TestCase("backup save ", "")]
    [TestCase("explain LOOM107", "LOOM1070 LOOM1071 LOOM1072")]
    [TestCase("put -- --pre", "")]
    public async Task The_program_offers_what_may_follow(string line, string expected)
    {
        CommandRun run = await CommandRun.OfAsync(["__complete", .. line.Split(' ')]);
        IEnumerable<string> words = run
            .Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(candidate => candidate.Split('\t')[0]);
        Assert.That((run.Code, string.Join(' ', words), run.Error), Is.EqualTo((0, expected, "")));
    }

    [Test]
    public async Task Another_shell_is_refused() =>
        Assert.That(
            await CommandRun.OfAsync("completion", "csh"),
            Is.EqualTo(
                new CommandRun(2, "", "error: there is no completion for 'csh'\nhint: write bash, zsh or fish\n")
            )
        );

    [TestCase("bash --norc", "source <(loom completion bash)")]
    [TestCase("zsh -f", "autoload compinit; compinit -u -D; source <(loom completion zsh)")]
    [TestCase("zsh -f", "loom completion zsh >bin/_loom; fpath=(~/bin $fpath); autoload compinit; compinit -u -D")]
    [TestCase("fish --no-config", "loom completion fish | source")]
    [Category(Tier.Slow)]
    public async Task A_shell_completes_commands_options_values_and_files(string program, string load)
    {
        string name = program.Split(' ')[0];
        Interop.Require(name, name);
        using Shell shell = new();
        await File.WriteAllTextAsync(shell.At("nightly.backup"), "");

        // This loom completes as the real one does, but only writes down the lines that are entered.
        await shell.RunAsync(
            """
            mv bin/loom bin/real
            echo 'case $1 in __complete|completion) exec real "$@";; *) echo "$*" >"typed-$1";; esac' >body
            (echo '#!/bin/sh'; cat body) >bin/loom; chmod +x bin/loom
            """
        );
        Shell.Job terminal = shell.StartOnTerminal($"exec {program} -i");
        terminal.Type($"{load}; echo >loaded\n");
        await shell.ReadAsync("loaded");

        terminal.Type("loom memb\t--endpoints h:1 li\t--outp\tta\t\n");
        Assert.That(await shell.ReadAsync("typed-member"), Is.EqualTo("member --endpoints h:1 list --output table"));
        terminal.Type("loom backup restore --output=pl\tnigh\t\n");
        Assert.That(await shell.ReadAsync("typed-backup"), Is.EqualTo("backup restore --output=plain nightly.backup"));
    }
}
