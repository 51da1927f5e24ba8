using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Records;
using Loom.Core.Values;
using Loom.Jobs;
using Loom.Raft;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Values;

/// <summary>
/// Goal: what the library answers can be logged, stored and sent on by those who embed it. Method: of each public type
/// that holds data a value with every property set is written as JSON by
/// System.Text.Json's defaults, as ASP.NET does it, and read back; and two values with the same contents are made one
/// after the other.
/// </summary>
internal sealed class PublicValueTests
{
    private static IEnumerable<Type> Types =>
        Samples.ValueTypes(
            typeof(ILoomStore).Assembly,
            typeof(JobQueue).Assembly,
            typeof(LoomStore).Assembly,
            typeof(IRaftNode).Assembly,
            typeof(MemberId).Assembly
        );

    [TestCaseSource(nameof(Types))]
    public void Is_written_as_JSON_and_read_back(Type type)
    {
        object value = new Samples().Of(type)!;

        string text = JsonSerializer.Serialize(value, type);

        Assert.That(Samples.Text(JsonSerializer.Deserialize(text, type)), Is.EqualTo(Samples.Text(value)), text);
    }

    /// <summary>The step of a job may return one.</summary>
    [TestCaseSource(nameof(Types))]
    [Category(Tier.Slow)]
    public void Is_not_refused_by_the_default_serializer(Type type)
    {
        object value = new Samples().Of(type)!;
        JsonTypeInfo info = JsonDefaults.Options.GetTypeInfo(type);
        Assert.That(() => new JsonFormat(info, info).WriteTested(value), Throws.Nothing);
    }

    /// <summary>ASP.NET Core writes names in camel case.</summary>
    [Test]
    [Category(Tier.Slow)]
    public void Is_read_back_with_the_settings_of_the_web()
    {
        foreach (Type type in Types)
        {
            object value = new Samples().Of(type)!;
            string text = JsonSerializer.Serialize(value, type, JsonSerializerOptions.Web);
            Assert.That(
                Samples.Text(JsonSerializer.Deserialize(text, type, JsonSerializerOptions.Web)),
                Is.EqualTo(Samples.Text(value)),
                text
            );
        }
    }

    /// <summary>A result that is no record would escape the other tests. What must be disposed of is a handle, not a result.</summary>
    [Test]
    public void Every_result_of_a_call_is_among_the_values_that_are_tested()
    {
        Type[] exported =
        [
            .. typeof(ILoomStore).Assembly.GetExportedTypes(),
            .. typeof(JobQueue).Assembly.GetExportedTypes(),
            .. typeof(LoomStore).Assembly.GetExportedTypes(),
            .. typeof(IRaftNode).Assembly.GetExportedTypes(),
            .. typeof(MemberId).Assembly.GetExportedTypes(),
        ];

        // These hold no data either: the caller makes further calls on them.
        Type[] callable = [typeof(LoomMap<,>), typeof(LoomIndex), typeof(LoomQuery<>), typeof(LoomQuery<,>)];
        Type[] results =
        [
            .. exported
                .SelectMany(type => type.GetMethods())
                .Select(method => method.ReturnType)
                .Where(type => type.IsGenericType)
                .SelectMany(Parts)
                .Select(Open)
                .Intersect(exported)
                .Except(callable)
                .Where(type =>
                    !type.IsAbstract
                    && !type.IsAssignableTo(typeof(Exception))
                    && !type.IsAssignableTo(typeof(IAsyncDisposable))
                    && !type.IsAssignableTo(typeof(IDisposable))
                ),
        ];

        Assert.That(results, Does.Contain(typeof(WatchBatch)).And.Contain(typeof(LoomBackupReport)));
        Assert.That(results.Except(Types.Select(Open)), Is.Empty);

        static Type Open(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : type;
        static IEnumerable<Type> Parts(Type type) => [type, .. type.GenericTypeArguments.SelectMany(Parts)];
    }

    private static IEnumerable<Type> Enums => Types.Where(t => t.IsEnum);

    [TestCaseSource(nameof(Enums))]
    public void Is_a_name_in_JSON(Type type)
    {
        foreach (object value in Enum.GetValues(type))
        {
            Assert.That(JsonSerializer.Serialize(value, type), Is.EqualTo($"\"{value}\""));
        }
    }

    [TestCaseSource(nameof(Types))]
    public void Has_a_text(Type type) => Assert.That(new Samples().Of(type)!.ToString(), Is.Not.Empty);

    private static IEnumerable<Type> Compared =>
        Samples
            .ValueTypes(typeof(ILoomStore).Assembly, typeof(JobQueue).Assembly, typeof(LoomStore).Assembly)
            .Where(t => !Samples.HasList(t));

    [TestCaseSource(nameof(Compared))]
    public void Is_equal_to_another_with_the_same_contents(Type type)
    {
        object one = new Samples().Of(type)!,
            other = new Samples().Of(type)!;

        Assert.That(one.Equals(other), Is.True, one.ToString());
        Assert.That(one.GetHashCode(), Is.EqualTo(other.GetHashCode()));
    }

    [Test]
    public void A_revision_is_its_number()
    {
        Assert.That(JsonSerializer.Serialize(new Revision(1)), Is.EqualTo("""{"Number":1}"""));
        Assert.That(
            JsonSerializer.Deserialize<PutResult>(JsonSerializer.Serialize(new PutResult { Revision = new(7) })),
            Is.EqualTo(new PutResult { Revision = new(7) })
        );
    }
}
