using Loom.Page.Tests.Support;
using NUnit.Framework;

namespace Loom.Page.Tests;

/// <summary>All tests share one browser.</summary>
[SetUpFixture]
internal sealed class BrowserEnd
{
    [OneTimeTearDown]
    public Task CloseAsync() => BrowserTest.CloseBrowserAsync();
}
