using NUnit.Framework.Interfaces;
using NUnit.Framework.Internal;

namespace Loom.TestNodes;

/// <summary>
/// Marks a test, or each test of a class, that counts or scripts the runs of a transaction's function or of a workflow.
/// Its <see cref="SuiteStore"/> then adds no run of its own, so the numbers are the same on each kind of store.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class CountsRunsAttribute : PropertyAttribute
{
    private const string Key = "CountsRuns";

    public CountsRunsAttribute()
        : base(Key, "true") { }

    /// <summary>Whether the running test has this attribute.</summary>
    public static bool IsOnCurrentTest => IsOn(TestExecutionContext.CurrentContext.CurrentTest);

    private static bool IsOn(ITest? test) =>
        test is not null && (test.Properties.ContainsKey(Key) || IsOn(test.Parent));
}
