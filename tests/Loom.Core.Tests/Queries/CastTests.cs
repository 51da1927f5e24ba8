using System.Numerics;
using Loom.Core.Model;
using Loom.Core.Records;
using NUnit.Framework;

namespace Loom.Core.Tests.Queries;

/// <summary>
/// Goal: a cast between numbers gives the nearest value of its type, as in C#. The numbers for a float lie so close
/// above the middle between two floats that a detour through a double would round them down.
/// </summary>
internal sealed class CastTests
{
    [Test]
    public void A_decimal_is_rounded_to_a_float_once()
    {
        decimal number = 16777217.000000000001m;
        Assert.That(
            Cast(Scalar.Of(number), KeyForms.Float).Double,
            Is.EqualTo(16777218.0).And.EqualTo((double)(float)number)
        );
    }

    [Test]
    public void A_long_is_rounded_to_a_float_once([Values(1, -1)] long sign)
    {
        long number = sign * ((1L << 60) + (1L << 36) + 1);
        double nearest = sign * ((1L << 60) + (1L << 37));
        Assert.That(
            Cast(Scalar.Of(number), KeyForms.Float).Double,
            Is.EqualTo(nearest).And.EqualTo((double)(float)number)
        );
    }

    [Test]
    public void An_unsigned_long_is_rounded_to_a_float_once()
    {
        ulong number = (1UL << 63) + (1UL << 39) + 1;
        double nearest = (1UL << 63) + (1UL << 40);
        Assert.That(
            Cast(Scalar.Of((Int128)number), KeyForms.Float).Double,
            Is.EqualTo(nearest).And.EqualTo((double)(float)number)
        );
    }

    [Test]
    public void An_integer_of_more_than_64_bits_does_not_wrap_around([Values(1, -1)] int sign) =>
        Assert.That(
            Cast(Scalar.Of(sign * (Int128.One << 70)), KeyForms.Double).Double,
            Is.EqualTo(Math.ScaleB(sign, 70))
        );

    [Test]
    public void A_double_and_a_float_keep_all_digits_that_a_decimal_holds()
    {
        float single = 0.1f;
        Assert.That(Cast(Scalar.Of(0.1), KeyForms.Decimal).Decimal, Is.EqualTo(0.1000000000000000055511151231m));
        Assert.That(
            Cast(Scalar.Of(single), KeyForms.Decimal).Decimal,
            Is.EqualTo(0.100000001490116119384765625m).And.EqualTo((decimal)single)
        );
    }

    [Test]
    public void A_double_beyond_the_range_of_an_integer_becomes_its_limit(
        [Values(300.7, 4464, 70000, 5e9, 1e19, 1e300, double.PositiveInfinity, double.NaN, 0.9)] double size,
        [Values(1, -1)] int sign
    )
    {
        double number = sign * size;
        using (Assert.EnterMultipleScope())
        {
            RequireSame((byte)number);
            RequireSame((sbyte)number);
            RequireSame((short)number);
            RequireSame((ushort)number);
            RequireSame((int)number);
            RequireSame((uint)number);
            RequireSame((long)number);
            RequireSame((ulong)number);
        }

        void RequireSame<T>(T expected)
            where T : IBinaryInteger<T>
        {
            Term cast = new Term(TermKind.Convert).WithType(typeof(T));
            Int128 actual = Arithmetic.Convert(cast, Scalar.Of(number), charge: null).Integer;
            Assert.That(actual, Is.EqualTo(Int128.CreateChecked(expected)), typeof(T).Name);
        }
    }

    private static Scalar Cast(Scalar value, string form) =>
        Arithmetic.Convert(new(TermKind.Convert) { Form = form }, value, charge: null);
}
