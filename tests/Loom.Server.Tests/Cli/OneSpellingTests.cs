using System.CommandLine;
using Loom.Platform;
using Loom.Server.Cli;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: all commands say a time and an output format in one way.</summary>
[TestFixture]
internal sealed class OneSpellingTests
{
    [Test]
    public void No_option_has_a_unit_or_a_format_in_its_name()
    {
        CommandContext context = new()
        {
            Input = Stream.Null,
            Output = TextWriter.Null,
            Error = TextWriter.Null,
            Environment = new Dictionary<string, string>(),
        };
        Option[] options = [.. Visible(LoomCommandLine.Build(context, [DemoCommand.Create(context)]))];
        Assert.That(
            options.Select(option => option.Name),
            Has.None.Match(@"-(ms|seconds|minutes|hours|days|json|format)\b")
        );

        // A lease's time to live also takes etcdctl's bare seconds.
        Assert.That(
            options.Where(option => option is { HelpName: "duration" } and not DurationOption).Select(o => o.Name),
            Is.EqualTo(new[] { "--ttl" })
        );

        static IEnumerable<Option> Visible(Command command) =>
            command.Options.Where(o => !o.Hidden).Concat(command.Subcommands.Where(c => !c.Hidden).SelectMany(Visible));
    }

    [Test]
    public void Days_are_read_and_are_written_as_hours_as_Go_does() =>
        Assert.That(GoDuration.Write(GoDuration.Parse("1d12h")!.Value), Is.EqualTo("36h"));
}
