using NUnit.Framework.Interfaces;

namespace Loom.TestNodes;

/// <summary>
/// Closes each <see cref="SuiteStore"/> after its test, and stops the idle clusters after the last test.
/// Directory.Build.targets puts it on the test assemblies.
/// </summary>
[AttributeUsage(AttributeTargets.Assembly)]
public sealed class ClosesSuiteStoresAttribute : Attribute, ITestAction
{
    public ActionTargets Targets => ActionTargets.Test | ActionTargets.Suite;

    public void BeforeTest(ITest test) { }

    public void AfterTest(ITest test)
    {
        Task closing = test.IsSuite ? ServerCluster.StopIdleAsync() : SuiteStore.CloseAllAsync(test);
        closing.GetAwaiter().GetResult();
    }
}
