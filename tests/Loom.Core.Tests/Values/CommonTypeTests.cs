using System.Text.Json;
using Loom.Core.Records;
using NUnit.Framework;
using static Loom.Core.Tests.Values.CommonTypes;

namespace Loom.Core.Tests.Values;

/// <summary>Goal: no common type changes in silence, with any serializer.</summary>
internal sealed class CommonTypeTests
{
    private static IEnumerable<Case> Cases => All;

    [TestCaseSource(nameof(Cases))]
    public void The_default_JSON_and_own_options_store_it_or_refuse_it(Case common)
    {
        Assert.That(common.Try(new ByDefault()), Is.EqualTo(common.ByDefault));
        Assert.That(common.Try(new WithOptions()), Is.EqualTo(common.ByDefault));
    }

    [TestCaseSource(nameof(Cases))]
    public void A_context_stores_it_or_refuses_it(Case common) =>
        Assert.That(common.Try(new OfContext()), Is.EqualTo(common.WithContext));

    /// <summary>Another test may have made this process read all values back, so this one takes production's way itself.</summary>
    [TestCaseSource(nameof(Cases))]
    public void Production_gives_the_same_result_although_it_reads_no_plain_value_back(Case common) =>
        Assert.That(common.Try(new AsInProduction()), Is.EqualTo(common.ByDefault));

    private sealed class ByDefault : ISerializers
    {
        public ILoomSerializer<T> Of<T>() => LoomSerializer.Json<T>();
    }

    private sealed class WithOptions : ISerializers
    {
        public ILoomSerializer<T> Of<T>() => LoomSerializer.Json<T>(JsonSerializerOptions.Web);
    }

    private sealed class AsInProduction : ISerializers
    {
        public ILoomSerializer<T> Of<T>() => new Skipping<T>();

        private sealed class Skipping<T> : ILoomSerializer<T>
        {
            public byte[] Serialize(T value) =>
                Trials.IsSkipped(value)
                    ? JsonSerializer.SerializeToUtf8Bytes(value, JsonDefaults.Options)
                    : LoomSerializer.Json<T>().Serialize(value);

            public T Deserialize(ReadOnlyMemory<byte> bytes) => LoomSerializer.Json<T>().Deserialize(bytes);
        }
    }
}
