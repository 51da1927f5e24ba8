using Loom.Core.Diagnostics;
using NUnit.Framework;
using NUnit.Framework.Interfaces;
using NUnit.Framework.Internal;

namespace Loom.TestSupport;

/// <summary>
/// Fails a test in which Loom has dropped an error that points to a bug (<see cref="DroppedErrors"/>), in the test's
/// process or in a <see cref="WatchedProcess"/>. Directory.Build.targets puts it on the test assemblies.
/// </summary>
[AttributeUsage(AttributeTargets.Assembly)]
public sealed class FailsOnDroppedBugsAttribute : Attribute, ITestAction
{
    private static readonly Lock Gate = new();
    private static readonly HashSet<ITest> Running = [];
    private static readonly List<(ITest Origin, string Text)> Bugs = [];

    static FailsOnDroppedBugsAttribute() => DroppedErrors.BugFound += (work, error) => Report($"{work}: {error}");

    public ActionTargets Targets => ActionTargets.Test;

    public void BeforeTest(ITest test)
    {
        lock (Gate)
        {
            Running.Add(test);
        }
    }

    public void AfterTest(ITest test)
    {
        lock (Gate)
        {
            // A shared server belongs to no running test, so its bugs fail the next test that ends.
            Running.Remove(test);
            string[] found = [.. Bugs.Where(bug => !Running.Contains(bug.Origin)).Select(bug => bug.Text).Distinct()];
            Bugs.RemoveAll(bug => !Running.Contains(bug.Origin));
            if (found.Length > 0)
            {
                throw new AssertionException(
                    $"Loom dropped an error that points to a bug.\n{string.Join('\n', found)}"
                );
            }
        }
    }

    internal static void Report(string text)
    {
        Test origin = TestExecutionContext.CurrentContext.CurrentTest;
        lock (Gate)
        {
            Bugs.Add((origin, $"In work that {origin.Name} started: {text}"));
        }
    }
}
