using System.Reflection;
using System.Text.Json;
using Loom.Jobs;
using Loom.Raft;
using Loom.Server.Errors;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.Repository.Tests;

/// <summary>A folder uses only folders that stand below it. The layers are read from docs/contribute/architecture.md, so what is printed there is what holds.</summary>
public sealed class LayersTests
{
    private static readonly (string Project, Assembly Assembly)[] Projects =
    [
        ("Loom.Raft", typeof(RaftNode).Assembly),
        ("Loom.Core", typeof(ILoomStore).Assembly),
        ("Loom.Jobs", typeof(JobQueue).Assembly),
        ("Loom.Store", typeof(LoomStore).Assembly),
        ("Loom.Client", typeof(LoomClient).Assembly),
        ("Loom.AspNetCore", typeof(LoomEndpointRouteBuilderExtensions).Assembly),
        ("Loom.Etcd", typeof(LoomEtcdExtensions).Assembly),
        ("Loom.Server", typeof(ExitCode).Assembly),
    ];

    [TestCaseSource(nameof(Projects))]
    public void A_folder_uses_only_those_below_it((string Project, Assembly Assembly) project) =>
        Assert.That(Layers.FaultsOf(project.Project, project.Assembly), Is.Empty);

    /// <summary>A lock file lists all that a program gets with the project.</summary>
    [Test]
    public void What_runs_on_the_interface_ships_no_replica(
        [Values("Loom.Core", "Loom.Client", "Loom.Extensions", "Loom.Orleans")] string project
    )
    {
        string shipped = File.ReadAllText(Path.Combine(TestRun.Repository, "src", project, "packages.lock.json"));

        Assert.That(
            shipped,
            Does.Contain("\"loom.platform\"").And.Not.Match("(?i)loom\\.raft|loom\\.store|FASTER|DotNext\\.Net")
        );
    }

    /// <summary>A lock file lists all that a program gets with the project, and a locked restore proves that it is current.</summary>
    [Test]
    public void A_client_ships_neither_DotNext_nor_Cronos(
        [Values("Loom.Core", "Loom.Client", "Loom.Extensions", "Loom.Orleans")] string project
    )
    {
        string[] shipped = ShippedWith(project);

        Assert.That(shipped, Does.Contain("loom.platform").And.None.Match("(?i)DotNext|Cronos"));
    }

    [Test]
    public void Jobs_are_no_part_of([Values("Loom.Core", "Loom.Client", "Loom.Store")] string project)
    {
        Assembly assembly = Array.Find(Projects, one => one.Project == project).Assembly;
        string root = Path.Combine(TestRun.Repository, "src", project);
        string[] sources = Directory.GetFiles(root, "*.cs", SearchOption.AllDirectories);

        Assert.That(ShippedWith(project), Does.Contain("loom.platform").And.Not.Contain("loom.jobs"));
        Assert.That(assembly.GetReferencedAssemblies().Select(one => one.Name), Does.Not.Contain("Loom.Jobs"));
        Assert.That(assembly.GetTypes().Select(type => type.FullName), Has.None.Contain("Job"));
        Assert.That(
            sources.Where(file => File.ReadAllText(file).Contains("loom/jobs", StringComparison.Ordinal)),
            Is.Empty
        );
    }

    [Test]
    public void Etcd_is_no_part_of([Values("Loom.Client", "Loom.AspNetCore")] string project)
    {
        Assembly assembly = Array.Find(Projects, one => one.Project == project).Assembly;
        string root = Path.Combine(TestRun.Repository, "src", project);
        string[] sources = Directory.GetFiles(root, "*", SearchOption.AllDirectories);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(ShippedWith(project), Does.Contain("loom.core").And.Not.Contain("loom.etcd"));
            Assert.That(assembly.GetTypes().Select(type => type.FullName), Has.None.Contain("Etcd"));
            Assert.That(
                sources.Where(file => File.ReadAllText(file).Contains("etcdserverpb", StringComparison.Ordinal)),
                Is.Empty
            );
        }
    }

    /// <summary>The quota knows only the prefix of backlogs (Model/Backlog in Loom.Core).</summary>
    [Test]
    public void The_engine_knows_nothing_of_jobs([Values("Loom.Raft", "Loom.Store")] string project)
    {
        string root = Path.Combine(TestRun.Repository, "src", project);
        string[] sources = Directory.GetFiles(root, "*.cs", SearchOption.AllDirectories);

        Assert.That(sources, Is.Not.Empty);
        Assert.That(
            sources.Where(file => File.ReadAllText(file).Contains("job", StringComparison.OrdinalIgnoreCase)),
            Is.Empty
        );
    }

    /// <summary>A stack trace and an editor's search show only the name of a file.</summary>
    [Test]
    public void No_two_sources_have_one_name() =>
        Assert.That(
            Directory
                .GetFiles(Path.Combine(TestRun.Repository, "src"), "*.cs", SearchOption.AllDirectories)
                .Select(Path.GetFileName),
            Is.Unique
        );

    [Test]
    public void A_stack_trace_of_a_client_names_no_package_that_it_lacks() =>
        Assert.That(
            typeof(ILoomStore).Assembly.GetTypes().Select(type => type.FullName),
            Has.None.StartWith("Loom.Store.")
        );

    private static string[] ShippedWith(string project)
    {
        string path = Path.Combine(TestRun.Repository, "src", project, "packages.lock.json");
        using JsonDocument file = JsonDocument.Parse(File.ReadAllText(path));
        JsonElement frameworks = file.RootElement.GetProperty("dependencies");
        return [.. frameworks.EnumerateObject().SelectMany(one => one.Value.EnumerateObject()).Select(one => one.Name)];
    }
}
