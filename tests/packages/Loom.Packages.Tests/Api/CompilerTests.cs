using System.Text.RegularExpressions;
using System.Xml.Linq;
using Loom.TestSupport;
using Microsoft.CodeAnalysis;
using NUnit.Framework;

namespace Loom.Packages.Tests.Api;

/// <summary>
/// Goal: what a user writes from habit or copies from a tooltip compiles, and what only looks right does not.
/// Method: compile each line or example as a program of its own.
/// </summary>
internal sealed class CompilerTests
{
    /// <summary>The second file of each program: what a web project imports, and the variables that a line may use.</summary>
    private const string Given = """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Threading;
        global using System.Threading.Tasks;
        global using Loom;
        global using Loom.Jobs;
        global using Microsoft.AspNetCore.Builder;
        global using Microsoft.Extensions.DependencyInjection;
        global using static Given;

        public sealed record Item(string Name);

        public static class Given
        {
            public static ILoomStore store = null!;
            public static LoomMap<int, Item> map = null!;
            public static Item item = null!;
            public static JobQueue jobs = null!;
            public static WorkflowContext job = null!;
            public static WebApplicationBuilder builder = null!;
            public static CancellationToken ct;
        }
        """;

    /// <summary>The application's own types and variables that examples mention without declaring them.</summary>
    private const string Story = """
        global using Example;
        global using static Example.Variables;

        namespace Example;

        public sealed record Mail(string To);
        public sealed record Export(string Table);
        public sealed record Order(string Customer);
        public abstract class Mailer : IJobHandler<Mail>
        {
            public abstract Task RunAsync(Mail payload, JobContext job, CancellationToken cancellationToken);
        }

        public interface IMailService
        {
            Task SendAsync(string to, string idempotencyKey, CancellationToken ct);
        }

        public interface ICloud
        {
            Task<string> CreateAsync(long id, string idempotencyKey, CancellationToken ct);
            Task DeleteAsync(string address, CancellationToken ct);
        }

        public static class Variables
        {
            public static ICloud cloud = null!;
            public static Order order = null!;
            public static DateTimeOffset appointment;
            public static LoomOptions options = null!;
        }
        """;

    [Test]
    public void Lines_from_habit_compile() => AssertAllCompile(Lines("must-compile.txt"));

    [Test]
    public void Lines_that_only_look_right_do_not_compile()
    {
        List<string> wrong = [];
        foreach (string line in Lines("must-not-compile.txt"))
        {
            string[] parts = line.Split(' ', 2);
            Diagnostic[] problems = Application.Compile(parts[1], Given);
            if (!problems.Any(problem => problem.Id == parts[0] && problem.Severity == DiagnosticSeverity.Error))
            {
                wrong.Add($"{line}\n    gave: {string.Join("; ", problems.AsEnumerable())}");
            }
        }

        Assert.That(wrong, Is.Empty, string.Join('\n', wrong));
    }

    /// <summary>An example names further namespaces in a comment, as the pages do.</summary>
    [Test]
    public void The_examples_in_the_tooltips_compile()
    {
        string[] examples =
        [
            .. Directory
                .GetFiles(AppContext.BaseDirectory, "Loom.*.xml")
                .SelectMany(file => XDocument.Load(file).Descendants("example").Elements("code"))
                .Select(code => Regex.Replace(code.Value, @"// (using [\w.]+;)", "$1")),
        ];

        Assert.That(examples, Has.Length.AtLeast(20));
        AssertAllCompile(examples, Story);
    }

    private static void AssertAllCompile(string[] programs, string story = "")
    {
        // An example that only declares a type has no entry point (CS5001), which is fine.
        string[] wrong =
        [
            .. programs.SelectMany(program =>
                Application
                    .Compile(program, Given, story)
                    .Where(problem => problem.Id != "CS5001")
                    .Select(problem => $"{program}\n    {problem}")
            ),
        ];
        Assert.That(wrong, Is.Empty, string.Join('\n', wrong));
    }

    private static string[] Lines(string file)
    {
        string path = Path.Combine(TestRun.Repository, "tests/packages/Loom.Packages.Tests/Api", file);
        string[] lines = [.. File.ReadLines(path).Where(line => line.Length > 0 && line[0] != '#')];
        Assert.That(lines, Is.Not.Empty);
        return lines;
    }
}
