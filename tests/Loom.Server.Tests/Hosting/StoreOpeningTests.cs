using Loom.AspNetCore.Calls;
using Loom.Server.Configuration;
using Loom.Server.Hosting;
using Loom.Server.Tests.Configuration;
using Loom.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Server.Tests.Hosting;

[TestFixture]
internal sealed class StoreOpeningTests
{
    /// <summary>
    /// Goal: what the settings accept, the store accepts. Method: open with the maximum of the flag, and write a
    /// request of that size.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_store_opens_with_the_largest_request_that_the_flag_takes()
    {
        string directory = Directory.CreateTempSubdirectory("loom-largest-").FullName;
        try
        {
            ServeSettings settings = ServeSettings.From(
                SettingSourcesTests.Read([
                    "--data-dir",
                    directory,
                    "--max-request-bytes",
                    ApiLimits.MaxRequestBytesLimit.ToString(System.Globalization.CultureInfo.InvariantCulture),
                ])
            );
            await using ILoomReplica store = await StoreOpening.OpenAsync(
                settings,
                NullLoggerFactory.Instance,
                CancellationToken.None
            );
            byte[] value = new byte[ApiLimits.MaxRequestBytesLimit - 32];
            PutResult put = await store.PutAsync(new PutOperation("k"u8.ToArray(), value));
            Assert.That(
                (await store.GetAsync("k"u8.ToArray(), ReadConsistency.AtLeast(put.Revision)))!.Value.Length,
                Is.EqualTo(value.Length)
            );
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }
}
