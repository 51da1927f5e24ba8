using System.Numerics;
using System.Runtime.Serialization;
using Loom.Core.Records;
using Loom.TestNodes;
using Loom.TestSupport;
using MessagePack;
using NUnit.Framework;

namespace Loom.Core.Tests.Shapes;

#pragma warning disable CA1051, MsgPack110 // These classes are written as users write them, with their mistakes.

/// <summary>Goal: the shape of a class says what MessagePack really stores and reads, so no change of it loses a value.</summary>
[OnEachStore]
internal sealed partial class MessagePackShapeTests
{
    [TestCase(typeof(Plain))]
    [TestCase(typeof(StrayKey))]
    [TestCase(typeof(StrayDataMember))]
    [TestCase(typeof(DataMemberOfObject))]
    [TestCase(typeof(KeyOfObject))]
    [TestCase(typeof(Contract))]
    [TestCase(typeof(ForgottenDataMember))]
    [TestCase(typeof(NotSerialized))]
    [TestCase(typeof(Camel))]
    [TestCase(typeof(DerivedFromCamel))]
    public void The_keys_are_those_that_MessagePack_writes(Type type)
    {
        byte[] bytes = MessagePackSerializer.Serialize(
            type,
            Activator.CreateInstance(type),
            MessagePackFormats.Options
        );
        Dictionary<string, int> written = MessagePackSerializer.Deserialize<Dictionary<string, int>>(bytes)!;
        Assert.That(MessagePackMembers.KeysOf(type), Is.EquivalentTo(written.Keys));
    }

    [Test]
    public async Task A_rename_with_an_attribute_that_does_not_count_is_refused()
    {
        ILoomStore store = SuiteStore.Open();
        await Map<Plain>(store).PutAsync(1, new() { Amount = 100 });

        await RequireMismatchAsync<StrayKey>(store);
        await RequireMismatchAsync<StrayDataMember>(store);
        await RequireMismatchAsync<DataMemberOfObject>(store);
        Assert.That((await Map<KeyOfObject>(store).GetAsync(1))!.Balance, Is.EqualTo(100));
        Assert.That((await Map<Contract>(store).GetAsync(1))!.Balance, Is.EqualTo(100));
    }

    [Test]
    public async Task An_update_does_not_drop_a_member_that_its_class_no_longer_stores()
    {
        ILoomStore store = SuiteStore.Open();
        await Map<Plain>(store).PutAsync(1, new() { Amount = 100 });

        await Assert.CatchAsync<LoomException>(async () =>
            await Map<ForgottenDataMember>(store).UpdateAsync(1, old => old)
        );
        await Assert.CatchAsync<LoomException>(async () => await Map<NotSerialized>(store).UpdateAsync(1, old => old));
        Assert.That((await Map<Plain>(store).GetAsync(1))!.Amount, Is.EqualTo(100));
    }

    [Test]
    public async Task A_member_that_is_not_read_back_is_refused_until_it_has_a_parameter()
    {
        ILoomStore store = SuiteStore.Open();
        await Map<Plain>(store).PutAsync(1, new() { Amount = 100 });

        await RequireRefusalAsync<PrivateSetter>(store, "PrivateSetter.Amount and not read it back");
        await RequireRefusalAsync<NoSetter>(store, "NoSetter.Amount and not read it back");
        await RequireRefusalAsync<UnusableConstructor>(store, "UnusableConstructor.Amount and not read it back");
        await RequireRefusalAsync<PrivateField>(store, "PrivateField.balance is private");
        Assert.That((await Map<WithParameter>(store).GetAsync(1))!.Amount, Is.EqualTo(100));
        Assert.That((await Map<AllowedPrivateSetter>(store).GetAsync(1))!.Amount, Is.EqualTo(100));
    }

    [Test]
    public async Task A_rename_of_a_property_that_only_the_constructor_sets_is_refused()
    {
        ILoomStore store = SuiteStore.Open();
        await Map<OverOtherField>(store).PutAsync(1, new(100));
        await RequireMismatchAsync<StrayKey>(store);
    }

    [Test]
    public async Task The_parts_of_a_tuple_have_a_shape()
    {
        ILoomStore store = SuiteStore.Open();
        await Map<Box<(Plain, double)>>(store).PutAsync(1, new((new() { Amount = 100 }, 0.1)));
        await Map<Box<Complex<double>>>(store, "complex").PutAsync(1, new(new(0.1, 1)));

        await RequireMismatchAsync<Box<(StrayKey, double)>>(store);
        await RequireMismatchAsync<Box<(Plain, float)>>(store);
        await RequireMismatchAsync<Box<(Plain, double, int)>>(store);
        await RequireMismatchAsync<Box<Complex<float>>>(store, "complex");
    }

    [Test]
    public async Task An_old_put_drops_no_new_member_inside_a_pair()
    {
        ILoomStore store = SuiteStore.Open();
        await Map<Box<KeyValuePair<int, Paint>>>(store).PutAsync(1, new(new(1, new(Color.Red))));
        await Map<Box<KeyValuePair<int, NewerPaint>>>(store).PutAsync(1, new(new(1, new(NewerColor.Red, Fee: 42))));

        await Assert.ThatAsync(
            async () => await Map<Box<KeyValuePair<int, Paint>>>(store).PutAsync(1, new(new(1, new(Color.Red)))),
            ErrorCode.IsThrown(LoomErrorCode.OutdatedMap)
        );
    }

    [Test]
    public async Task An_old_put_does_not_replace_a_newer_record_that_it_cannot_read()
    {
        ILoomStore store = SuiteStore.Open();
        await Map<Paint>(store).PutAsync(1, new(Color.Red));
        await Map<NewerPaint>(store).PutAsync(1, new(NewerColor.Pink, Fee: 42));

        await Assert.ThatAsync(
            async () => await Map<Paint>(store).PutAsync(1, new(Color.Red)),
            ErrorCode.IsThrown(LoomErrorCode.OutdatedMap).And.Message.Contains("a process that has the newer class")
        );
        await Map<NewerPaint>(store).UpdateAsync(1, old => old! with { Color = NewerColor.Red });
        Assert.That((await Map<NewerPaint>(store).GetAsync(1))!.Fee, Is.EqualTo(42));
    }

    private static LoomMap<int, T> Map<T>(ILoomStore store, string name = "m") =>
        new(store, name, LoomSerializer.MessagePack<T>());

    private static Task RequireMismatchAsync<T>(ILoomStore store, string name = "m") =>
        Assert.ThatAsync(
            async () => await Map<T>(store, name).GetAsync(1),
            ErrorCode.IsThrown(LoomErrorCode.ShapeMismatch),
            typeof(T).ToString()
        );

    private static Task RequireRefusalAsync<T>(ILoomStore store, string text) =>
        Assert.ThatAsync(
            async () => await Map<T>(store).GetAsync(1),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains(text)
        );

    internal enum Color
    {
        Red,
    }

    internal enum NewerColor
    {
        Red,
        Pink,
    }

    internal sealed record Paint(Color Color);

    internal sealed record NewerPaint(NewerColor Color, int Fee);

    internal sealed record Box<T>(T Value);

    internal sealed class Plain
    {
        public int Amount { get; set; }
    }

    internal sealed class StrayKey
    {
        [Key("Amount")]
        public int Balance { get; set; }
    }

    internal sealed class StrayDataMember
    {
        [DataMember(Name = "Amount")]
        public int Balance { get; set; }
    }

    [MessagePackObject(true)]
    internal sealed class DataMemberOfObject
    {
        [DataMember(Name = "Amount")]
        public int Balance { get; set; }
    }

    [MessagePackObject(true)]
    internal sealed class KeyOfObject
    {
        [Key("Amount")]
        public int Balance { get; set; }
    }

    [DataContract]
    internal sealed class Contract
    {
        [DataMember(Name = "Amount")]
        public int Balance { get; set; }
    }

    [DataContract]
    internal sealed class ForgottenDataMember
    {
        [DataMember]
        public int Other => Amount * 0;

        public int Amount { get; set; }
    }

    internal sealed class NotSerialized
    {
        [NonSerialized]
        public int Amount = 1;
    }

    [MessagePackObject(KeyNamingPolicy.CamelCase)]
    internal class Camel
    {
        public int Amount { get; set; }
    }

    internal sealed class DerivedFromCamel : Camel
    {
        public int ExtraFee { get; set; }
    }

    internal sealed class PrivateSetter
    {
        public int Amount { get; private set; }
    }

    internal sealed class NoSetter
    {
        public int Amount { get; }
    }

    internal sealed class UnusableConstructor()
    {
        public UnusableConstructor(int amount, int factor)
            : this() => Amount = amount * factor;

        public int Amount { get; }
    }

    internal sealed class WithParameter()
    {
        public WithParameter(int amount)
            : this() => Amount = amount;

        public int Amount { get; }
    }

    internal sealed class OverOtherField(int amount)
    {
        private readonly int cents = amount * 100;

        public int Amount => cents / 100;
    }

    [MessagePackObject(true, AllowPrivate = true)]
    internal sealed partial class AllowedPrivateSetter
    {
        public int Amount { get; private set; }
    }

    [MessagePackObject(true, AllowPrivate = true)]
    internal sealed partial class PrivateField
    {
        private int balance;

        public int Add() => ++balance;
    }
}
